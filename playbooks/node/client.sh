# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Lets the checks of a survey share one client of the node's server. Each check sends its own queries, so no answer is kept.
#
# The session of a command that only reads sets hz_shared, and holds three pipes: 7 to the client, 8 from it, and 9 with one line that
# tells the state. Whoever has read that line may use the client. After a failure, each query needs a client of its own, which then
# reports the error.

# _node_may_ask: fails if an earlier query of this survey has had no answer.
_node_may_ask() {
  [ -n "${hz_late-}" ] || return 0
  echo "the server on $node has not answered an earlier query, and was not asked again" >&2
  return 126
}

# _node_ask KEY TEXT END COMMAND...: sends TEXT and END, in which MARK stands for a last line of the answer. Sets node_answer, or fails
# if there is no shared client. COMMAND must replace its shell by the client. KEY tells the servers of a node apart.
# If TEXT looks for an obstacle, node_harmless is its answer without one. After that answer, the survey does not send it again.
# shellcheck disable=SC2094 # These are different pipes.
_node_ask() {
  local key="$1" text="$2" end="$3" state before mark line code=1
  [ -n "${hz_shared-}" ] && read -r mark </proc/sys/kernel/random/uuid || return 1
  shift 3
  node_answer=
  {
    IFS= read -r state <&9
    if [ "$state" = closed ]; then
      # Neither a `wait` of the caller nor the reader of one of its pipes must wait for the client.
      ("$@" <&6 >&5 2>/dev/null 3>&- 4>&- 5>&- 6<&- 7>&- 8<&- 9>&- &)
      state="open $key"
    fi 6<"/proc/$$/fd/7" 5>"/proc/$$/fd/8"
    if [ "${node_harmless:+$state}" = "tested $key" ]; then
      code=0
    elif [ "${state#* }" = "$key" ]; then
      printf '%s\n' "$text" "${end%%MARK*}$mark${end#*MARK}" >&7
      before=$state state=failed
      while IFS= read -r line; do
        if [ "$line" = "$mark" ]; then state=$before code=0; break; fi
        node_answer="$node_answer$line
"
      done <&8
      [ "${node_harmless:+$code$node_answer}" != "0${node_harmless-}" ] || state="tested $key"
    fi
    echo "$state" >&9
  } 7>"/proc/$$/fd/7" 8<"/proc/$$/fd/8" 9<>"/proc/$$/fd/9"
  return "$code"
}
