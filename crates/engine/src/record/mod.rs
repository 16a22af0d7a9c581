//! [`RecordKeeper`] writes the system record on the nodes: which node is active, and which clean-up is pending.

pub(crate) mod clean_ups;
pub(crate) mod system_record;

use hawiz_core::records::system_record::SystemRecord;
use system_record::WriteResult;

#[derive(Default)]
pub(crate) struct RecordKeeper {
    /// The system record before this invocation has written one.
    replaced_record: Option<SystemRecord>,
    /// A system record that only the target has so far, with the result of that write.
    unshared_record: Option<(SystemRecord, Vec<WriteResult>)>,
}
