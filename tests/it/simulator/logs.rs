//! A database with positions, histories and logs that expire. Its playbook has a probe, or a handover that captures a position.
//!
//! Three rules hold. A promotion keeps each write of the last primary that a node with power has. `status` recommends no node
//! that a silent one has replaced. A standby that has all data can take over.

use super::playbook::{Shape, Speed};
use super::site::{Manner, Order, Site, System};
use hawiz_core::node_client::PreparedCommand;
use hawiz_core::records::claim::Claim;
use hawiz_core::suggestion::SuggestedCommand;
use hawiz_model::{Command, Fault, Interpreter, Model, Moment};
use proptest::prelude::*;
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

const NAMES: [&str; 3] = ["a", "b", "c"];
const VERBS: [&str; 6] = ["primary", "standby", "facts", "position", "reached", "change"];

pub fn playbook(has_probe: bool) -> String {
    let change = "run.sh = 'db change'\nwithin = '1s'\nundo.none = 'no'";
    let stage = |procedure: &str, step: &str| {
        format!("[[{procedure}]]\nstage = 's'\n[[{procedure}.step]]\nname = 's'\n{step}\n")
    };
    let handover = "[[failover]]\nstage = 'h'\nphase = 'handover'\n\
        [[failover.step]]\nname = 'read'\non = 'from'\ncheck.sh = 'db position'\ncapture = 'last'\n\
        [[failover.step]]\nname = 'wait'\non = 'to'\ncheck.sh = 'db reached \"$last\"'\n";
    [
        "format = 1\ntitle = 'Database'\n",
        &stage("inactive", "check.not.sh = 'db primary'"),
        &stage("deactivate", &format!("{change}\ndone.not.sh = 'db primary'")),
        &stage("activate", &format!("{change}\ndone.sh = 'db primary'\nexclusive = true")),
        &stage("rejoin", &format!("{change}\ndone.sh = 'db standby'")),
        &stage("standby", "check.sh = 'db standby'"),
        if has_probe {
            "[[standby.step]]\nname = 'p'\ncheck.sh = 'db facts'\nprobe = true\nwithin = '0s'"
        } else {
            handover
        },
    ]
    .concat()
}

pub fn system(nodes: usize, has_probe: bool) -> Rc<System> {
    let (has_router, has_fence, copies, start_is_exclusive, has_speed_keys, extras) = Default::default();
    let (main_speed, gate, replicates) = (Speed::Plain, "ask", true);
    let shape = Shape {
        nodes,
        has_router,
        has_fence,
        copies,
        start_is_exclusive,
        main_speed,
        gate,
        has_speed_keys,
        extras,
        replicates,
    };
    System::parse(shape, playbook(has_probe))
}

#[derive(Clone, Copy, Debug)]
pub enum Event {
    /// With `true` the standbys get it.
    Write(bool),
    /// This standby gets one more write.
    Deliver(usize),
    ExpireLog,
    Stop,
    /// Somebody lets the last primary take writes again, and a client writes.
    Reopen,
    PowerOff(usize),
    PowerOn(usize),
    /// With `true` a client writes just before the stop. hawiz may be killed.
    Failover(usize, bool, Option<Moment>),
    Deactivate,
    Activate(usize),
    Resume,
    Advice,
}

pub fn events() -> impl Strategy<Value = Vec<Event>> {
    use Event::*;
    let kill = prop::option::weighted(
        0.3,
        (1..3usize, 0..12usize).prop_map(|(commands, requests)| Moment { commands, requests }),
    );
    let event = prop_oneof![
        9 => prop::sample::select(vec![Write(true), Write(false), ExpireLog, Stop, Reopen, Deactivate, Resume, Resume, Advice]),
        6 => (0..3usize, 0..6usize).prop_map(|(node, kind)| [Deliver, PowerOff, PowerOff, PowerOn, PowerOn, Activate][kind](node)),
        4 => (0..3usize, any::<bool>(), kill).prop_map(|(to, writes, kill)| Failover(to, writes, kill)),
    ];
    prop::collection::vec(event, 3..14)
}

#[derive(Clone, Default)]
struct Server {
    role: &'static str,
    /// The history of each write.
    log: Vec<usize>,
    /// It cannot send so many of the first writes.
    expired: usize,
}

#[derive(Default)]
struct World {
    servers: Vec<Server>,
    last_primary: usize,
    history: usize,
    writes_at_stop: bool,
    has_probe: bool,
    fault: Option<String>,
}

impl World {
    fn serves(&self) -> bool {
        self.servers[self.last_primary].role == "primary"
    }
    fn write(&mut self) {
        let history = self.serves().then_some(self.history);
        self.servers[self.last_primary].log.extend(history);
    }
    fn can_follow(&self, node: usize) -> bool {
        let (own, upstream) = (&self.servers[node], &self.servers[self.last_primary]);
        own.role == "standby" && upstream.log.starts_with(&own.log) && own.log.len() >= upstream.expired
    }
    fn deliver(&mut self, node: usize, count: usize) {
        let upstream = self.servers[self.last_primary].clone();
        if self.can_follow(node) && upstream.role != "off" {
            let has = self.servers[node].log.len();
            self.servers[node].log.extend(upstream.log[has..].iter().take(count));
        }
    }
    /// How many writes of the last primary a server has.
    fn shared(&self, server: &Server) -> usize {
        server.log.iter().zip(&self.servers[self.last_primary].log).take_while(|(own, its)| own == its).count()
    }
    fn promote(&mut self, node: usize) {
        let has_more = |other: &Server| other.role != "off" && self.shared(other) > self.shared(&self.servers[node]);
        if let Some(other) = self.servers.iter().position(has_more) {
            self.fault = Some(format!("{} was promoted without writes of {}", NAMES[node], NAMES[other]));
        }
        (self.servers[node].role, self.last_primary, self.history) = ("primary", node, self.history + 1);
    }
}

struct Database(RefCell<World>);

fn index(node: &str) -> usize {
    NAMES.iter().position(|name| *name == node).expect("a node")
}

impl Interpreter for Database {
    fn check(&self, node: &str, number: usize) -> (i32, String) {
        let world = self.0.borrow();
        let Server { role, log, expired } = &world.servers[index(node)];
        let is_true = match VERBS[number % VERBS.len()] {
            "primary" => *role == "primary",
            "standby" => world.can_follow(index(node)),
            "reached" => log.len() >= number / VERBS.len(),
            "position" => return (0, log.len().to_string()),
            _ => {
                let writes = String::from_iter(log.iter().zip(1..).map(|(history, at)| format!(":{at}@{history}")));
                return (0, format!("role {role}\nposition log{writes}\noldest log:1-{expired}\nlast-write 1"));
            }
        };
        (i32::from(!is_true), String::new())
    }
    fn change(&self, claim: &Claim) -> i32 {
        let (world, (step, node)) = (&mut *self.0.borrow_mut(), claim.step.split_once('@').expect("an instance"));
        match (step, index(node)) {
            ("activate/s/s", node) => world.promote(node),
            ("deactivate/s/s", node) => {
                if std::mem::take(&mut world.writes_at_stop) {
                    world.write();
                }
                world.servers[node].role = "down";
            }
            (_, node) if world.serves() && node != world.last_primary => {
                world.servers[node] = Server { role: "standby", ..world.servers[world.last_primary].clone() }
            }
            _ => return 1,
        }
        0
    }
    fn output(&self) -> String {
        String::new()
    }
}

fn read(sent: &PreparedCommand) -> Command {
    let script = String::from_utf8_lossy(&sent.script).replace('\'', "");
    let last = script.split_whitespace().find_map(|word| word.strip_prefix("last=")?.parse().ok()).unwrap_or(0);
    let verb = VERBS.iter().position(|verb| script.contains(&format!("db {verb}")));
    verb.map_or(Command::Exit(0), |verb| Command::Interpreted(verb + VERBS.len() * last))
}

pub struct Played {
    pub site: Site,
    pub promotions: usize,
    pub fault: Option<String>,
}

fn manner() -> Manner {
    Manner { has_terminal: true, attests: true, ..Manner::default() }
}

pub fn play(system: &Rc<System>, events: &[Event]) -> Played {
    let servers = vec![Server { role: "standby", log: vec![0], expired: 0 }; system.shape.nodes];
    let world = World { servers, has_probe: system.playbook_text.contains("probe"), ..World::default() };
    let (database, model) = (Rc::new(Database(world.into())), Model::new(&system.shape.members(), Rc::new(read)));
    model.write().interpreter = Some(database.clone());
    let site = Site::on(model, system, Some("own"));
    site.order(&Order::Activate("a".into()), &manner());
    for event in events {
        happen(&site, &database.0, *event);
        site.model.write().faults.clear();
        site.model.write().advance(Duration::from_secs(30));
    }
    let world = database.0.take();
    Played { site, promotions: world.history - 1, fault: world.fault }
}

fn happen(site: &Site, shared: &RefCell<World>, event: Event) {
    let mut world = shared.borrow_mut();
    let (size, last) = (world.servers.len(), world.last_primary);
    let (name, role) = (|node: usize| NAMES[node % size].to_string(), world.servers[last].role);
    let (mut order, mut must_succeed) = (None, false);
    match event {
        Event::Write(is_replicated) => {
            world.write();
            (0..size).for_each(|node| world.deliver(node, if is_replicated { usize::MAX } else { 0 }));
        }
        Event::Deliver(node) => world.deliver(node % size, 1),
        Event::ExpireLog => world.servers[last].expired = world.servers[last].log.len(),
        Event::Stop if role == "primary" => world.servers[last].role = "down",
        Event::Reopen if role == "down" => {
            (0..size).for_each(|node| world.deliver(node, usize::MAX));
            world.servers[last].role = "primary";
            world.write();
        }
        // Without a probe, nothing compares the standbys of a lost node.
        Event::PowerOff(node) if world.has_probe => {
            world.servers[node % size].role = "off";
            site.model.write().apply(Fault::PowerOff(name(node)));
        }
        Event::PowerOn(node) if world.servers[node % size].role == "off" => {
            world.servers[node % size].role = "down";
            site.model.write().apply(Fault::PowerOn(name(node)));
        }
        Event::Failover(to, writes, kill) if to % size != last => {
            let is_in_step =
                |node| node == last || world.can_follow(node) && world.servers[node].log == world.servers[last].log;
            must_succeed = role == "primary" && !writes && kill.is_none() && (0..size).all(is_in_step);
            world.writes_at_stop = writes;
            kill.into_iter().for_each(|moment| site.model.write().schedule(moment, Fault::Kill));
            order = Some(Order::Failover { from: name(last), to: name(to), unplanned: role == "off" });
        }
        Event::Deactivate => order = Some(Order::Deactivate(name(last))),
        Event::Activate(node) => order = Some(Order::Activate(name(node))),
        Event::Resume => order = Some(Order::Resume),
        _ => {}
    }
    drop(world);
    must_succeed = must_succeed && !site.situation().work.is_unfinished();
    order.iter().for_each(|order| _ = site.order(order, &manner()));
    if must_succeed && shared.borrow().last_primary == last {
        shared.borrow_mut().fault = Some("a healthy failover was refused".into());
    }
    if matches!(event, Event::Advice | Event::PowerOff(_) | Event::PowerOn(_)) {
        let Some(advice) = site.advice().into_iter().next() else { return };
        if matches!(advice.command, SuggestedCommand::Activate { .. }) && shared.borrow().servers[last].role == "off" {
            shared.borrow_mut().fault =
                Some(format!("`{}` is recommended, but {} has taken over", advice.command, name(last)));
        }
        if matches!(event, Event::Advice) {
            site.follow(&advice.command, &manner());
        }
    }
}
