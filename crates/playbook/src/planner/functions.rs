//! The functions that a text may call: those of the catalogue for its own texts, those of the playbook and of `disk.sh` for scripts.
//!
//! Invariant: no function of a playbook has the name of a catalogue function, so each name means one function.
//!
//! Each command lists the functions that it needs. The plan contains only these. Each function is scanned once.

use super::{Planner, compile};
use crate::playbook::Playbook;
use hawiz_core::catalog::{Function, Library, called, is_for_scripts, with_all_called};
use hawiz_core::plan::Plan;
use hawiz_core::shell::{Value, scan};
use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::rc::Rc;
use std::sync::{Arc, OnceLock};

/// A function of the playbook.
#[derive(Debug)]
struct PlaybookFunction {
    name: String,
    body: String,
    /// A plan needs few of the functions, so a body is scanned when it is first needed.
    scan: OnceCell<FunctionScan>,
}

#[derive(Debug)]
struct FunctionScan {
    /// Names that it uses, names that must have a value, and names that it assigns.
    used: Vec<String>,
    needed: Vec<String>,
    assigned: Vec<String>,
    /// Indexes of the functions that this one calls.
    calls: BTreeSet<usize>,
    /// Names of the catalogue's functions that it calls.
    borrows: Vec<String>,
}

/// What a script needs, together with the functions that it calls.
#[derive(Debug)]
pub struct ScriptNeeds {
    pub functions: Arc<[String]>,
    /// In the order of their first use.
    pub names: Vec<UsedName>,
}

#[derive(Debug)]
pub struct UsedName {
    pub name: String,
    pub is_assigned_by_function: bool,
    pub needs_value: bool,
}

#[derive(Debug, Default)]
pub struct FunctionTable {
    pub library: Arc<Library>,
    own: Vec<PlaybookFunction>,
    by_name: BTreeMap<String, usize>,
    /// By the text of a script, which is compiled once for each of its nodes.
    needs: RefCell<HashMap<String, Rc<ScriptNeeds>>>,
    /// The same for the texts of the catalogue.
    catalogue: RefCell<HashMap<String, Arc<[String]>>>,
}

impl FunctionTable {
    pub fn new(playbook: &Playbook) -> FunctionTable {
        let names = playbook.functions.iter().map(|(name, _)| name.value.clone());
        let by_name: BTreeMap<String, usize> = names.zip(0..).collect();
        let own = Vec::from_iter(playbook.functions.iter().map(|(name, body)| PlaybookFunction {
            name: name.value.clone(),
            body: body.value.clone(),
            scan: OnceCell::new(),
        }));
        // One library for all plans, so that each of its functions is scanned at most once.
        static LIBRARY: OnceLock<Arc<Library>> = OnceLock::new();
        let library = Arc::clone(LIBRARY.get_or_init(|| Arc::new(Library::read())));
        FunctionTable { library, own, by_name, needs: RefCell::default(), catalogue: RefCell::default() }
    }

    fn scan_of<'f>(&self, function: &'f PlaybookFunction) -> &'f FunctionScan {
        function.scan.get_or_init(|| {
            let scan = scan::scan(&function.body);
            let owned = |all: &[&str]| all.iter().map(|n| n.to_string()).collect();
            FunctionScan {
                used: owned(&scan.used),
                needed: owned(&scan.needed),
                assigned: owned(&scan.assigned),
                calls: called(&self.by_name, &scan.words),
                borrows: scan.words.iter().filter(|word| is_for_scripts(word)).map(|word| word.to_string()).collect(),
            }
        })
    }

    pub fn needs(&self, text: &str, script: &scan::ShellScan) -> Rc<ScriptNeeds> {
        if let Some(needs) = self.needs.borrow().get(text) {
            return Rc::clone(needs);
        }
        let own = self.playbook_functions(&script.words);
        let of_library = self.library_functions(&script.words, &own).into_iter().map(|f| f.name.to_string());
        let names = |of: fn(&FunctionScan) -> &Vec<String>| {
            own.iter().flat_map(move |f| of(self.scan_of(f))).map(String::as_str)
        };
        let assigned: HashSet<&str> = names(|f| &f.assigned).collect();
        let needed: HashSet<&str> = names(|f| &f.needed).chain(script.needed.iter().copied()).collect();
        let mut seen = HashSet::new();
        let used = script.used.iter().copied().chain(names(|f| &f.used)).filter(|name| seen.insert(*name));
        let described = |name: &str| UsedName {
            name: name.into(),
            is_assigned_by_function: assigned.contains(name),
            needs_value: needed.contains(name),
        };
        let functions = of_library.chain(own.iter().map(|f| f.name.clone())).collect();
        let needs = Rc::new(ScriptNeeds { functions, names: used.map(described).collect() });
        self.needs.borrow_mut().insert(text.into(), Rc::clone(&needs));
        needs
    }

    /// The names of the functions that a text of the catalogue needs. The commands of all nodes share the list.
    pub fn of_catalogue(&self, text: &str, words: &[&str]) -> Arc<[String]> {
        let names = || self.library.called(words).iter().map(|f| f.name.to_string()).collect();
        Arc::clone(self.catalogue.borrow_mut().entry(text.into()).or_insert_with(names))
    }

    /// Returns the playbook's functions that a script with these words needs, in order of definition.
    fn playbook_functions(&self, words: &[&str]) -> Vec<&PlaybookFunction> {
        let all = with_all_called(called(&self.by_name, words), |i| &self.scan_of(&self.own[i]).calls);
        all.into_iter().map(|i| &self.own[i]).collect()
    }

    /// Returns the catalogue's functions that a script with these words and these functions of the playbook needs.
    fn library_functions(&self, words: &[&str], own: &[&PlaybookFunction]) -> Vec<&Function> {
        let borrowed = own.iter().flat_map(|f| &self.scan_of(f).borrows).map(String::as_str);
        self.library.called_by_script(&Vec::from_iter(words.iter().copied().chain(borrowed)))
    }

    /// Returns the script with the definitions of the playbook's functions that it needs.
    pub fn defined_before(&self, script: Value) -> Value {
        let text = script.to_display();
        let words = scan::scan(&text).words;
        let needed = self.playbook_functions(&words);
        let borrowed = Library::definitions(&self.library_functions(&words, &needed));
        let define = |f: &&PlaybookFunction| format!("{}() {{\n{}\n}}\n", f.name, f.body.trim_matches('\n'));
        Value([(borrowed + &needed.iter().map(define).collect::<String>()).into_bytes(), script.0].concat())
    }
}

impl Planner<'_> {
    pub(super) fn functions(&mut self) {
        let functions = FunctionTable::new(self.pb);
        let pb = self.pb;
        for (name, _) in pb.functions.iter().filter(|(n, _)| functions.library.has(&n.value)) {
            let hint = format!("its steps call it; choose another name, such as `my_{}`", name.value);
            self.problem(&name.span, format!("the catalogue has a function `{}` of its own", name.value)).hint =
                Some(hint);
        }
        // An analysis follows a validation, and hawiz's tests check what it ships.
        let is_validated = self.world.origins.is_some();
        for (_, body) in pb.functions.iter().filter(|(_, body)| !is_validated && pb.shipped_at(&body.span).is_none()) {
            let known = |name: &str| pb.inputs.iter().any(|(n, _)| n.value == name);
            for found in compile::misread(body, &scan::scan(body), known) {
                let span = found.span.map_or(body.span.clone(), |part| pb.within(&body.span, body, part));
                self.problem(&span, found.message).hint = found.hint;
            }
        }
        self.world.functions = functions.into();
    }

    /// Returns the descriptions of the plan's functions that have one.
    pub(super) fn descriptions(&self, plan: &Plan) -> Vec<(String, String)> {
        let used = self.pb.functions.iter().filter(|(name, _)| plan.functions.iter().any(|(n, _)| *n == name.value));
        let described = used.filter_map(|(name, _)| Some((name.value.clone(), self.pb.description(name)?.to_string())));
        described.filter(|(_, description)| !description.is_empty()).collect()
    }

    /// Returns the functions that the plan's commands call: first those of the catalogue, then those of the playbook.
    pub(super) fn functions_used(&self, plan: &Plan) -> Vec<(String, Value)> {
        let mut used: HashSet<&str> = HashSet::new();
        plan.each_command(|c| used.extend(c.functions.iter().map(String::as_str)));
        let library = self.world.functions.library.functions().iter().map(|f| (f.name, f.body));
        let own = self.pb.functions.iter().map(|(n, body)| (n.as_str(), body.as_str()));
        library.chain(own).filter(|(n, _)| used.contains(n)).map(|(n, body)| (n.into(), body.into())).collect()
    }
}
