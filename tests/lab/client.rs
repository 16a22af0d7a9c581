//! Minimal clients of PostgreSQL, MariaDB and Redis.
//!
//! They speak the protocols themselves, because a program for each row would take too much processor time, and its waits have no upper
//! limit.

use crate::hosts::Lab;
use std::io::{BufRead, BufReader, Error, Read, Result, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::fd::AsFd;
use std::time::Duration;

/// A request without an answer within this time is given up; its row is then neither acknowledged nor denied.
pub const PATIENCE: Duration = Duration::from_millis(400);
/// The kernel of a host accepts a connection at once. A longer wait would hide the differences between short outages.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(50);

/// The password for replication. It has characters that need quotes.
pub const PASSWORD: &str = r"it's: a \secret";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Database {
    Postgres,
    Mariadb,
    Valkey,
}

/// Starts a thread at a place in the lab's network that is no host and no control host.
pub fn spawn_in_network(lab: &Lab, work: impl FnOnce() + Send + 'static) -> std::thread::JoinHandle<()> {
    use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
    let place = std::fs::File::open(format!("/run/netns/{}", lab.net("wire"))).expect("the wire has its namespace");
    std::thread::spawn(move || {
        move_into_link_name_space(place.as_fd(), Some(LinkNameSpaceType::Network)).expect("root enters a network");
        work();
    })
}

/// A session with a server.
pub struct Session {
    database: Database,
    stream: BufReader<TcpStream>,
}

impl Session {
    pub fn open(database: Database, host: &str) -> Result<Session> {
        let port = match database {
            Database::Postgres => 5432,
            Database::Mariadb => 3306,
            Database::Valkey => 6379,
        };
        let stream =
            TcpStream::connect_timeout(&SocketAddr::new(host.parse().expect("an address"), port), CONNECT_TIMEOUT)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.set_write_timeout(Some(PATIENCE))?;
        stream.set_nodelay(true)?;
        let mut session = Session { database, stream: BufReader::new(stream) };
        match database {
            Database::Postgres => session.postgres(b"", b"\0\x03\0\0user\0xcatadm\0database\0xcatdb\0\0")?,
            Database::Mariadb => {
                session.mariadb_packet()?;
                // Protocol 4.1, packets up to 16 MiB, latin1, no password.
                session.mariadb(1, &[&[1, 0x82, 0, 0, 0, 0, 0, 1, 8][..], &[0; 23], b"app\0\0"].concat())?;
            }
            Database::Valkey => session.valkey(&format!("AUTH {PASSWORD:?}"))?,
        }
        Ok(session)
    }

    /// Succeeds only if the server has acknowledged the row.
    pub fn insert(&mut self, n: u64) -> Result<()> {
        match self.database {
            Database::Postgres => self.postgres(b"Q", format!("INSERT INTO written (n) VALUES ({n})\0").as_bytes()),
            Database::Mariadb => self.mariadb(0, format!("\x03INSERT INTO app.written VALUES ({n})").as_bytes()),
            Database::Valkey => self.valkey(&format!("SADD written {n}")),
        }
    }

    /// Sends a write that changes no row. An error of the kind `Other` is the server's refusal.
    pub fn empty_write(&mut self) -> Result<()> {
        match self.database {
            Database::Postgres => self.postgres(b"Q", b"DELETE FROM written WHERE false\0"),
            // It needs the right to write, and unlike DELETE it is not logged.
            Database::Mariadb => self.mariadb(0, b"\x03SELECT n INTO @n FROM app.written WHERE n = 0 FOR UPDATE"),
            Database::Valkey => self.valkey("DEL nothing"),
        }
    }

    fn read(&mut self, length: u32) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length as usize];
        self.stream.read_exact(&mut bytes).map(|()| bytes)
    }

    /// Sends a message and reads until the server is ready again.
    fn postgres(&mut self, tag: &[u8], body: &[u8]) -> Result<()> {
        self.stream.get_mut().write_all(&[tag, &(body.len() as u32 + 4).to_be_bytes(), body].concat())?;
        let mut result = Ok(());
        loop {
            let head = self.read(5)?;
            let body = self.read(u32::from_be_bytes([head[1], head[2], head[3], head[4]]).saturating_sub(4))?;
            match head[0] {
                b'Z' => return result,
                b'E' => result = Err(Error::other(String::from_utf8_lossy(&body))),
                _ => {}
            }
        }
    }

    fn mariadb_packet(&mut self) -> Result<Vec<u8>> {
        let head = self.read(4)?;
        self.read(u32::from_le_bytes([head[0], head[1], head[2], 0]))
    }

    fn mariadb(&mut self, sequence: u8, body: &[u8]) -> Result<()> {
        self.stream.get_mut().write_all(&[&body.len().to_le_bytes()[..3], &[sequence], body].concat())?;
        let answer = self.mariadb_packet()?;
        if answer.first() == Some(&0) { Ok(()) } else { Err(Error::other(String::from_utf8_lossy(&answer))) }
    }

    fn valkey(&mut self, command: &str) -> Result<()> {
        self.stream.get_mut().write_all(format!("{command}\r\n").as_bytes())?;
        let (kind, mut rest) = (self.read(1)?, String::new());
        self.stream.read_line(&mut rest)?;
        if kind == b"-" { Err(Error::other(rest)) } else { Ok(()) }
    }
}
