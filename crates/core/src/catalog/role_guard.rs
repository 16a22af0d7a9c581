//! The boot guard with which a node keeps its role: the active node serves again after a boot, if all other nodes agree.
//!
//! No hawiz runs at a boot, so the work is done by a program on the nodes (`role_guard/*.sh`). It asks the other nodes by SSH.
//!
//! Invariant: it starts the service only while it has this node's lock, and after each other node has answered that no run has
//! its lock. A run locks before its proof. So either the guard sees the run, or the run sees the node.
//! Invariant: its files have the names of those of [`super::guard`], so each kind replaces the other.

use super::guard::take_name;
use super::params::{CheckedParams, ParamShape, is_variable};
use super::{Library, Param, ParamList, ParamResolver, Recipe, RecipeUndo};
use crate::shell::{Value, Word, scan};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::LazyLock;

const PARTS: [&str; 9] = [
    include_str!("role_guard/state.sh"),
    include_str!("role_guard/peers.sh"),
    include_str!("role_guard/starts.sh"),
    include_str!("role_guard/address.sh"),
    include_str!("role_guard/watch.sh"),
    include_str!("role_guard/own_server.sh"),
    include_str!("key_exchange.sh"),
    include_str!("authorized_keys.sh"),
    include_str!("role_guard/main.sh"),
];

/// The program without its settings, after the functions of the library that it calls.
static PROGRAM: LazyLock<String> = LazyLock::new(|| {
    let (own, library) = (PARTS.concat(), Library::read());
    Library::definitions(&library.called(&scan::scan(&own).words)) + &own
});

/// A boot guard that gives the active node its service back.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoleGuard {
    /// The system's name. `web` makes the program `/etc/hawiz/guard/web` and the unit `hawiz-guard-web`.
    pub name: Param,
    /// The port of the server. Unless it is `default-port`, the name ends with `-PORT`.
    pub port: Option<Param>,
    /// The port of a server whose guard has the plain name.
    #[serde(rename = "default-port")]
    pub default_port: Option<Param>,
    /// The units, in the order in which they start. Without `standby` they start only while `/run/hawiz-NAME.owner` exists, which `own` writes.
    pub units: Option<ParamList>,
    /// How the nodes log in to each other: a line `NODE USER,PORT,TYPE,KEY` for each, with the public key of its SSH server.
    pub logins: Param,
    /// The virtual IP address, which comes back with the service.
    pub address: Option<Param>,
    /// Its interface. If left out, the one in its network.
    pub dev: Option<Param>,
    /// Its prefix length. If left out, that of its network.
    pub prefix: Option<Param>,
    /// For a server that runs on all nodes: a script that ends with 0 if this node would start as a standby. The file `/run/hawiz-NAME` lets the next start pass.
    pub standby: Option<Param>,
    /// With `standby`: a script that asks the server at the address `$1`, and prints `primary`, `standby`, or `ahead` for a standby with newer data, or `apart` if each of the two has data that the other lacks. For data that cannot be compared it prints `unsure`, or `unless-promoted` if the records may decide. `unreadable CAUSE` says that it has failed to read the files of this node. The file `$2` exists after the normal stop of a `volatile` server. It needs a time limit of its own, and may leave the comparison out if `$question` is `role`. With `active`: an optional script that prints `ahead` if the node `$peer_name` has newer data.
    pub ask: Option<Param>,
    /// With `standby`: a script that prints one line about the data of a standby whose server is down. On the other node, `ask` gets it as `$peer_position`, and asks no server. It fails if the files have no position, and with 127 if it cannot read them; the other node then waits.
    pub position: Option<Param>,
    /// With `standby`, for a server that other nodes cannot ask: a script that prints `primary` or `standby` for the running server of its own node. The guard tells the others that and the `position`. It stops a server that was to start as a standby and is a primary.
    pub role: Option<Param>,
    /// With `standby`: whether a restart may empty the server. If not, a restart does not wait for silent nodes.
    pub volatile: Option<Param>,
    /// Without `standby`: a script that ends with 0 if the service runs on this node, and with 1 if not.
    pub active: Option<Param>,
    /// With `active`, for a service that anybody can start past the guard: a script that ends with 0 if all its parts run on this node. While that holds for the active node, the watcher of each other node runs `stop` if the service runs there.
    pub complete: Option<Param>,
    /// Without `standby`: a script that runs before the units start, for example to mount the data. With `position`: it gets `prepare` before each start, followed by `run` if a run starts the server. If it then prints `finish`, it is run with that word in the background. With `role` it also gets `close` before the start of a primary without a `position`, and `open` after the comparison.
    pub start: Option<Param>,
    /// A script that runs when this node gives up to one that has taken over: with `standby` before the units stop, else after them.
    pub stop: Option<Param>,
    /// With `standby`: a script that records what a restart of the server would erase. It runs on a standby, at each turn of the watcher and before its unit stops, for at most five seconds.
    pub watch: Option<Param>,
    /// Shell variables for the scripts. A list has a line for each item.
    #[serde(default)]
    pub values: BTreeMap<String, Param>,
}

/// The words for `_copier_settings`, which makes assignments of them.
fn assignments(all: impl IntoIterator<Item = (String, Vec<Word>)>) -> Vec<Word> {
    let one =
        |(name, value): (String, Vec<Word>)| [vec![Word::literal(name)], value, vec![Word::literal("--")]].concat();
    all.into_iter().flat_map(one).collect()
}

/// `ports`: that of the server, and the one for which the name stays as it is.
fn name_with_port(name: &Param, ports: [&Option<Param>; 2], fill: &dyn ParamResolver) -> Result<Param, String> {
    let [port, default] = ports.map(|port| port.as_ref().map(|port| fill.word(port)).transpose());
    let is_other = port? != default?;
    let suffix = ports[0].as_ref().filter(|_| is_other).map(|port| format!("-{}", port.0));
    Ok(Param(name.0.clone() + &suffix.unwrap_or_default()))
}

pub(super) fn install(p: &RoleGuard, fill: &dyn ParamResolver) -> Result<Recipe, String> {
    let mut args = CheckedParams::new(fill);
    take_name(&mut args, &name_with_port(&p.name, [&p.port, &p.default_port], fill)?)?;
    let node = args.take_param("node", &Param("{node}".into()), ParamShape::Name)?.unwrap_or_default();
    args.take_param("logins", &p.logins, ParamShape::Text)?;
    args.take_items("units", &p.units, ParamShape::Unit)?;
    let network = [("address", &p.address, ParamShape::Address), ("dev", &p.dev, ParamShape::Device)];
    for (name, given, shape) in network.into_iter().chain([("prefix", &p.prefix, ParamShape::Prefix)]) {
        if !args.take_optional(name, given, shape)? {
            args.set_value(name, "");
        }
    }
    if p.standby.is_some() && p.ask.is_none() || p.standby.is_some() == p.active.is_some() {
        return Err("write either `standby` and `ask`, or `active`".into());
    }
    let mut scripts = Vec::new();
    for (name, script) in [
        ("standby", &p.standby),
        ("ask", &p.ask),
        ("active", &p.active),
        // An earlier release has ignored it beside `standby`, and had no `position`.
        ("start", if p.standby.is_none() || p.position.is_some() { &p.start } else { &None }),
        ("position", &p.position),
        ("role", &p.role),
        ("complete", &p.complete),
        ("stop", &p.stop),
        ("watch", &p.watch),
    ] {
        let text = script.as_ref().map_or(Ok(Word::literal(":")), |script| fill.word(script))?.as_constant();
        let text = text.ok_or(format!("`{name}` must be known before the run; pass captured values in `values`"))?;
        scripts.extend([
            format!("script_{name}() (\nset_values\n").into_bytes(),
            fill.with_functions(text).0,
            b"\n)\n".into(),
        ]);
    }
    args.set_value("program", Value([scripts.concat(), PROGRAM.as_bytes().into()].concat()));
    let value = |(name, text): (&String, &Param)| match is_variable(name) {
        true => Ok((name.clone(), fill.words(&ParamList(vec![text.clone()]))?)),
        false => Err(format!("`values`: `{name}` cannot be the name of a variable")),
    };
    args.set_words("values", assignments(p.values.iter().map(value).collect::<Result<Vec<_>, String>>()?));

    let (mut system, members) = fill.system();
    // The last mark differs between control hosts.
    system.marks.pop();
    let state = members.iter().find(|member| member.name == node).and_then(|member| member.state.clone());
    let peers = members.iter().filter(|member| member.name != node);
    let peers =
        peers.map(|peer| format!("{}={}", peer.name, peer.variable("address").unwrap_or_default().to_display()));
    let mut facts = vec![
        ("kind", if p.standby.is_some() { "server" } else { "service" }.into()),
        ("is_volatile", args.take_bool("volatile", &p.volatile)?.to_string()),
        ("peers", Vec::from_iter(peers).join(" ")),
        ("state", state.unwrap_or_else(|| "/var/lib/hawiz".into())),
        ("keys", system.keys().join(" ")),
        ("marks", system.marks.join(" ")),
        ("record", system.record),
    ];
    facts.extend(p.role.as_ref().map(|_| ("tells_role", "true".into())));
    facts.extend(p.complete.as_ref().map(|_| ("has_parts", "true".into())));
    facts.extend(p.watch.as_ref().map(|_| ("watches_standby", "true".into())));
    if let Some(part) = system.part {
        let own = |name: &String| format!("{}-{name}", part.application);
        facts.extend([("part", own(&part.name)), ("needs", Vec::from_iter(part.needs.iter().map(own)).join(" "))]);
    }
    args.set_words(
        "facts",
        assignments(facts.into_iter().map(|(name, value)| (name.into(), vec![Word::literal(value)]))),
    );
    let wanted = "_files=$(_role_guard_files @name@ @logins@ \"$(_copier_settings @values@)\" @program@ \
                  name @name@ -- node @node@ -- address @address@ -- dev @dev@ -- prefix @prefix@ -- @facts@ units @units@)";
    Ok(Recipe::plain(
        args.fill_look(&format!("_role_guard_can_be || exit\n{wanted}\n_role_guard_is @name@ \"$_files\"")),
        args.fill_change(
            &format!("{wanted}\n_role_guard_lay @name@ \"$_files\""),
            "(write /etc/hawiz/guard/@name@, its systemd units and its SSH keys); systemctl daemon-reload",
        ),
        RecipeUndo::Run(args.fill_change(
            "_role_guard_lay @name@ \"$before\"",
            "(put the boot guard @name@ back as it was); systemctl daemon-reload",
        )),
    ))
}
