//! A copy of a file from another node.
//!
//! Invariant: the content travels on standard input only. Records have its digest.
//! Invariant: the file is written in place, so that links and SELinux context stay; mode, owner, ACL and other
//! extended attributes are those of the source.

use super::params::{CheckedParams, ParamShape};
use super::{Param, ParamResolver, Recipe, RecipeUndo};
use crate::shell::Value;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A file of another node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Copy {
    /// The file, on both nodes. `{node}` and its variables have the value of each node.
    pub path: Param,
    /// The node that has the file, or `here`: this machine.
    pub from: Param,
}

/// The shell variable with digest, mode and owner of the source.
pub const COPIED: &str = "copied";

fn path<'a>(p: &Copy, fill: &'a dyn ParamResolver) -> Result<CheckedParams<'a>, String> {
    let mut args = CheckedParams::new(fill);
    args.take_param("path", &p.path, ParamShape::Path)?;
    Ok(args)
}

pub(super) fn copy(p: &Copy, fill: &dyn ParamResolver) -> Result<Recipe, String> {
    let args = path(p, fill)?;
    Ok(Recipe::plain(
        args.fill_look("copy_is @path@ \"$copied\""),
        args.fill_change("copy_write @path@ \"$copied\"", "(write the copy to @path@)"),
        RecipeUndo::Run(args.fill_change("copy_undo @path@ \"$before\"", "(put @path@ back as it was)")),
    )
    .guarded(args.fill_look("file_fits @path@")))
}

/// The commands on the source: the check of the file, and the one that prints its content.
pub fn copy_source(p: &Copy, fill: &dyn ParamResolver) -> Result<(Value, Value), String> {
    let args = path(p, fill)?;
    Ok((args.fill_look("copy_source @path@"), args.fill_look("_copy_extras @path@\nbase64 <@path@")))
}
