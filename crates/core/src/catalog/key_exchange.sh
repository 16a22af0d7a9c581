# shellcheck shell=sh

# Prints an option of `ssh` for a login that carries no data of the service. OpenSSH 9.0 to 9.9 begins with a post-quantum key exchange
# that takes ten times the CPU time of the whole rest. It protects only the secrecy of what is sent.
quick_key_exchange() { # ADDRESS
  case $(ssh -G -F /dev/null -- "$1" 2>/dev/null </dev/null) in
    *'kexalgorithms sntrup'*) echo -oKexAlgorithms=^curve25519-sha256 ;;
  esac
}
