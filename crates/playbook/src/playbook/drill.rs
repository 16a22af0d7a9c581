//! The table `[drill]`: how the data of a standby is copied into a sandbox.

use super::raw::RawPlaybook;
use super::reader::{Field, FromToml, List, Reader, TomlValue, ValueOrList};
use super::table_macro::table;
use super::{Located, Stage};
use std::ops::Range;
use toml::de::DeValue;

table! {
    /// What `hawiz drill` must know about a standby.
    struct RawDrill, "[drill]" {
        /// The folders with the standby's data. `folders.sh` is a script that prints them, one on each line; if it fails,
        /// the drill is refused.
        /// Type: ONE-OR-MANY paths, none
        "folders" folders: Folders,
        /// Copies them. It runs on the **real** standby, so it must change nothing there.
        /// Type: sh text, `copy_folders`
        "copy" copy: Located<String>,
        /// Starts in the sandbox what runs on a standby, such as its database.
        /// Type: sh text, none
        "start" start: Located<String>,
        /// Steps that cannot work in a sandbox, as `PROCEDURE/STAGE` or `PROCEDURE/STAGE/STEP` of `activate`, a procedure
        /// that it uses, or `status`.
        /// Type: ONE-OR-MANY ids, none
        "skip" skip: ValueOrList<Located<String>>,
        /// Prints the version of the server. With another one, the last proof of the failover is outdated.
        /// Type: sh text, none
        "version" version: Located<String>,
    }
}

table! {
    /// A script that prints folders.
    struct RawFolderScript, "`folders`" {
        /// Prints one folder on each line.
        must "sh" sh: Located<String>,
    }
}

#[derive(Clone, Debug)]
pub enum Folders {
    Paths(Vec<Located<String>>),
    Script(Located<String>),
}

#[derive(Clone, Debug)]
pub struct Drill {
    pub span: Range<usize>,
    pub folders: Option<Folders>,
    pub copy: Option<Located<String>>,
    pub start: Option<Located<String>>,
    pub skip: Vec<Located<String>>,
    pub version: Option<Located<String>>,
}

/// The value of `drill`.
pub(crate) enum DrillKey {
    Table(Drill),
    /// Before there was this key, a playbook could have a procedure of this name.
    Procedure(List<Stage>),
}

impl FromToml for Folders {
    fn read(key: &str, value: TomlValue<'_>, r: &mut Reader) -> Option<Self> {
        match value.get_ref() {
            DeValue::Table(_) => RawFolderScript::read(key, value, r)?.sh.take().map(Folders::Script),
            _ => ValueOrList::read(key, value, r).map(|paths| Folders::Paths(paths.0)),
        }
    }
}

impl FromToml for DrillKey {
    fn read(key: &str, value: TomlValue<'_>, r: &mut Reader) -> Option<Self> {
        if value.get_ref().as_array().is_some() {
            r.procedure = key.to_string();
            return List::read(key, value, r).map(DrillKey::Procedure);
        }
        let mut raw = RawDrill::read(key, value, r)?;
        Some(DrillKey::Table(Drill {
            folders: raw.folders.take(),
            copy: raw.copy.take(),
            start: raw.start.take(),
            skip: raw.skip.take().map(|ids| ids.0).unwrap_or_default(),
            version: raw.version.take(),
            span: raw.span,
        }))
    }
}

/// Moves a procedure called `drill` to the others.
pub(super) fn own_procedure(raw: &mut RawPlaybook) {
    if let Some(DrillKey::Procedure(stages)) = raw.drill.value.take_if(|key| matches!(key, DrillKey::Procedure(_))) {
        let span = raw.drill.key.take().unwrap_or_default();
        raw.insert_procedure(Located { value: "drill".into(), span }, stages);
    }
}

/// The keys of the including playbook replace those of the included one, but `skip` adds to it.
pub(super) fn join(included: Field<DrillKey>, own: Field<DrillKey>) -> Field<DrillKey> {
    let value = match (included.value, own.value) {
        (Some(DrillKey::Table(included)), Some(DrillKey::Table(own))) => Some(DrillKey::Table(Drill {
            span: own.span,
            folders: own.folders.or(included.folders),
            copy: own.copy.or(included.copy),
            start: own.start.or(included.start),
            skip: [included.skip, own.skip].concat(),
            version: own.version.or(included.version),
        })),
        (included, own) => own.or(included),
    };
    Field { key: own.key.or(included.key), value }
}
