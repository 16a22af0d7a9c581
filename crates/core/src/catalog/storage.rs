//! Mounts, symbolic links, and where paths lead.
//!
//! Invariant: a path counts as mounted only if it is a mount point itself.
//! Invariant: the check for write access writes nothing.
//! Invariant: no existing file is overwritten or deleted. It is kept beside under an unused name.
//!
//! If a directory is not on the shared storage, a standby starts its database on its own empty disk.

use super::params::{CheckedParams, ParamShape};
use super::{Param, ParamResolver, Recipe, RecipeUndo};
use crate::shell::Value;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A mount point.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Mounted {
    /// The mount point itself, not a directory below it.
    pub path: Param,
    /// What must be mounted there: a device, `UUID=…`, `LABEL=…` or `server:/export`. If left out, anything.
    pub source: Option<Param>,
    /// Whether it must also be writable: mounted read-write and writable for the login user. The check writes nothing.
    pub writable: Option<Param>,
}

/// A file system to mount.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Mount {
    /// The mount point, which must exist.
    pub path: Param,
    /// What to mount. If left out, the entry of /etc/fstab for this path.
    pub source: Option<Param>,
    /// File system type. If left out, `mount` detects it. Needs `source`.
    #[serde(rename = "type")]
    pub kind: Option<Param>,
    /// Mount options, comma-separated. Needs `source`.
    pub options: Option<Param>,
}

/// A mount point to unmount.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Umount {
    /// The mount point.
    pub path: Param,
}

/// A path, and the place to which it must lead.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Resolves {
    /// The path that programs use.
    pub path: Param,
    /// The place to which it must lead after all links are followed. Links in this path are followed too.
    pub to: Param,
}

/// A symbolic link to make.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The path that becomes a link. An existing file or directory is kept as `PATH.hawiz-bak`, or with the next free number.
    pub path: Param,
    /// The target of the link. It must exist.
    pub to: Param,
}

/// A path that must be writable.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Writable {
    /// A file or directory that exists.
    pub path: Param,
}

pub(super) fn mounted(p: &Mounted, fill: &dyn ParamResolver) -> Result<Value, String> {
    let mut args = CheckedParams::new(fill);
    args.take_param("path", &p.path, ParamShape::Path)?;
    let source = if args.take_optional("source", &p.source, ParamShape::Plain)? { " @source@" } else { "" };
    let word = if args.take_bool("writable", &p.writable)? { "is_mounted_rw" } else { "is_mounted" };
    Ok(args.fill_look(&format!("{word} @path@{source}")))
}

pub(super) fn mount(p: &Mount, fill: &dyn ParamResolver) -> Result<Recipe, String> {
    let mut args = CheckedParams::new(fill);
    args.take_param("path", &p.path, ParamShape::Path)?;
    let source = args.take_optional("source", &p.source, ParamShape::Plain)?;
    let kind = args.take_optional("type", &p.kind, ParamShape::Plain)?;
    let options = args.take_optional("options", &p.options, ParamShape::Plain)?;
    if !source && (kind || options) {
        return Err("`type` and `options` need `source`; without it they come from /etc/fstab".into());
    }
    let (done, first, run) = if source {
        let kind = if kind { " -t @type@" } else { "" };
        let options = if options { " -o @options@" } else { "" };
        ("is_mounted @path@ @source@", "nothing_mounted @path@\n", format!("mount{kind}{options} @source@ @path@"))
    } else {
        ("is_mounted @path@", "", "mount @path@".into())
    };
    Ok(Recipe {
        done: Some(args.fill_look(done)),
        run: args.fill_change(&format!("{first}{run}"), &run),
        verify: None,
        // Unmounts only what this change mounted.
        undo: RecipeUndo::Run(
            args.fill_change(&format!("{done} >/dev/null || exit 0\numount @path@"), "umount @path@"),
        ),
        paths: vec![args.word("path").clone()],
        addresses: Vec::new(),
        guard: Some(args.fill_look(&done.replace("is_mounted", "mount_fits"))),
    })
}

pub(super) fn umount(p: &Umount, fill: &dyn ParamResolver) -> Result<Recipe, String> {
    let mut args = CheckedParams::new(fill);
    args.take_param("path", &p.path, ParamShape::Path)?;
    Ok(Recipe {
        done: Some(args.fill_look("is_unmounted @path@")),
        // Several file systems may be mounted on one path.
        run: args.fill_change("while is_mounted @path@ >/dev/null; do umount @path@; done", "umount @path@"),
        verify: None,
        undo: RecipeUndo::Run(args.fill_change("mount_again @path@ \"$before\"", "(mount @path@ as it was)")),
        paths: vec![args.word("path").clone()],
        addresses: Vec::new(),
        guard: Some(args.fill_look("unmount_fits @path@")),
    })
}

pub(super) fn resolves(p: &Resolves, fill: &dyn ParamResolver) -> Result<Value, String> {
    let mut args = CheckedParams::new(fill);
    args.take_param("path", &p.path, ParamShape::Path)?;
    args.take_param("to", &p.to, ParamShape::Path)?;
    Ok(args.fill_look("leads_to @path@ @to@"))
}

pub(super) fn link(p: &Link, fill: &dyn ParamResolver) -> Result<Recipe, String> {
    let mut args = CheckedParams::new(fill);
    let path = args.take_param("path", &p.path, ParamShape::Path)?;
    let to = args.take_param("to", &p.to, ParamShape::Path)?;
    if let (Some(path), Some(to)) = (&path, &to)
        && (path == to || to.strip_prefix(path.as_str()).is_some_and(|rest| rest.starts_with('/')))
    {
        return Err(format!("`to` lies at or below `path`: {to}"));
    }
    Ok(Recipe {
        done: Some(args.fill_look("is_link @path@ @to@")),
        run: args.fill_change(
            "move_aside @path@ @to@\nln -s @to@ @path@ || move_back @path@\n_disk_flush @path@",
            "ln -s @to@ @path@",
        ),
        verify: None,
        undo: RecipeUndo::Run(
            args.fill_change("link_undone @path@ @to@ \"$before\"\n_disk_flush @path@", "(put @path@ back as it was)"),
        ),
        paths: vec![args.word("path").clone()],
        addresses: Vec::new(),
        guard: Some(args.fill_look("link_fits @path@ @to@")),
    })
}

pub(super) fn writable(p: &Writable, fill: &dyn ParamResolver) -> Result<Value, String> {
    let mut args = CheckedParams::new(fill);
    args.take_param("path", &p.path, ParamShape::Path)?;
    Ok(args.fill_look("is_writable @path@"))
}
