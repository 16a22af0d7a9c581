//! Digests of files, plans and stages: the first 16 hexadecimal digits of SHA-256.
//!
//! Sixteen digits are enough to tell two plans apart, and short enough to type into an answers file.

use sha2::{Digest, Sha256};
use std::io::{BufWriter, Write};

/// The digest of a text.
pub fn bytes(bytes: &[u8]) -> String {
    hex(&Sha256::digest(bytes))
}

/// The digest of plain data, taken over its JSON.
pub fn json(data: &impl serde::Serialize) -> String {
    struct HashWriter(Sha256);
    impl Write for HashWriter {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.update(bytes);
            Ok(bytes.len())
        }
        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }
    let mut out = BufWriter::with_capacity(1 << 16, HashWriter(Sha256::new()));
    serde_json::to_writer(&mut out, data).expect("plain data");
    let Ok(HashWriter(hash)) = out.into_inner() else { unreachable!("a hash takes every byte") };
    hex(&hash.finalize())
}

fn hex(hash: &[u8]) -> String {
    hash.iter().take(8).map(|b| format!("{b:02x}")).collect()
}
