//! The application's own check: a page that answers now, by the address that its clients will use.
//!
//! Invariant: requests go only to the named nodes, at the port of the service.

use super::NewSite;
use super::form::{Form, Question};
use super::template::toml_text;
use crate::console::warn;
use hawiz_core::escape::escape_line;
use hawiz_core::problem::Fatal;
use std::process::{Command, Stdio};

/// curl's exit code for a certificate that cannot be verified.
const UNTRUSTED: i32 = 60;
const MAX_REDIRECTS: usize = 4;

struct Page {
    url: String,
    /// Many applications answer with status 200 when their database is gone, but with another title.
    title: Option<String>,
    is_untrusted: bool,
}

/// Asks one node for the page, and follows its redirects on the same server.
fn fetch(url: &str, address: &str) -> Option<Page> {
    let origin = |url: &str| url.split('/').take(3).collect::<Vec<_>>().join("/");
    let mut page = Page { url: url.into(), title: None, is_untrusted: false };
    for _ in 0..=MAX_REDIRECTS {
        let mut curl = Command::new("curl");
        curl.args([
            "-q",
            "-gs",
            "-m",
            "10",
            "--noproxy",
            "*",
            "-w",
            "\n%{http_code} %{redirect_url}",
            "--url",
            &page.url,
        ]);
        curl.args(["--connect-to", &format!("::{address}:")]).args(page.is_untrusted.then_some("-k"));
        let output = curl.stdin(Stdio::null()).output().ok()?;
        let text = String::from_utf8_lossy(&output.stdout);
        let (body, result) = text.rsplit_once('\n')?;
        match result.split_once(' ')? {
            _ if output.status.code() == Some(UNTRUSTED) => page.is_untrusted = true,
            ("200", _) => return Some(Page { title: title_of(body), ..page }),
            (_, next) if origin(next) == origin(url) => page.url = next.into(),
            _ => return None,
        }
    }
    None
}

fn title_of(body: &str) -> Option<String> {
    let title = body.split_once("<title>")?.1.split_once("</title>")?.0.trim();
    (!title.is_empty() && !title.contains(char::is_control)).then(|| title.into())
}

impl NewSite {
    fn input(&self, name: &str) -> Option<&str> {
        self.inputs.iter().find(|input| input.name == name).map(|input| input.value.as_str())
    }

    /// The address and the port of the web server in a group of Pacemaker.
    fn web_server_of_group(&self) -> Option<(&str, u16)> {
        let group = self.input("group").filter(|_| self.playbook == super::pacemaker::PLAYBOOK)?;
        let listeners = self.nodes.iter().flat_map(|(_, facts)| facts.of_unit("web", group));
        listeners
            .filter_map(|text| text.split_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?))))
            .min()
    }

    /// `HOST[:PORT]` of a web server, or of a service whose port is a usual one of HTTP. Other servers may take a request for data.
    fn web_address(&self) -> Option<String> {
        let of_service = || {
            let host = self.input("vip").or(self.input("dns_name")).filter(|host| !host.contains(':'))?;
            let port = self.input("port").filter(|_| self.playbook == super::SERVICE)?.parse().ok()?;
            matches!(port, 80 | 443 | 3000 | 5000 | 8000..=9099).then_some((host, port))
        };
        Some(match self.web_server_of_group().or_else(of_service)? {
            (host, 80) => format!("http://{host}"),
            (host, 443) => format!("https://{host}"),
            (host, 8443) => format!("https://{host}:8443"),
            (host, port) => format!("http://{host}:{port}"),
        })
    }

    fn fetch(&self, url: &str) -> Option<Page> {
        // The server of a group may listen only at the group's address.
        let of_group = self.web_server_of_group().map(|(address, _)| address);
        let own = self.nodes.iter().filter_map(|(_, facts)| facts.own_address());
        let mut page = of_group.into_iter().chain(own).find_map(|address| fetch(url, address))?;
        page.title.take_if(|title| self.nodes.iter().any(|(_, facts)| title.contains(&facts.host)));
        Some(page)
    }

    fn first_page(&self) -> Option<Page> {
        let start = self.web_address()?;
        let mut paths = Vec::from_iter(self.nodes.iter().flat_map(|(_, facts)| facts.of_kind("page")));
        paths.sort_unstable();
        paths.dedup();
        paths.into_iter().take(3).chain([""]).find_map(|path| self.fetch(&format!("{start}{path}/")))
    }
}

/// Asks for the check, and returns its table.
pub(super) fn ask(form: &mut Form, new: &NewSite) -> Result<String, Fatal> {
    // No input of a playbook can have this name.
    let (name, prompt) = ("service-check", "URL or HOST:PORT that answers if it works (`none`: no check)");
    let found = new.first_page();
    let port = new.web_server_of_group().map(|(address, port)| format!("{address}:{port}"));
    let proposed = found.as_ref().map(|page| &page.url).or(port.as_ref());
    let question = Question { name, prompt, default: Some("none"), found: proposed.map(String::as_str) };
    let check = form.ask(question, |text| match text.rsplit_once(':') {
        _ if matches!(text, "" | "none") => Ok(None),
        _ if text.starts_with("http://") || text.starts_with("https://") => Ok(Some(("url", text.to_string()))),
        Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => Ok(Some(("port", text.to_string()))),
        _ => Err("enter an address such as `https://shop.example.org/` or `shop.example.org:443`".into()),
    })?;
    let Some((key, value)) = check else { return Ok(String::new()) };
    let is_own = new.web_address().is_some_and(|start| value.starts_with(&format!("{start}/")));
    let page = found.filter(|page| page.url == value).or_else(|| is_own.then(|| new.fetch(&value)).flatten());
    let literal = |text: &str| toml_text(&text.replace('{', "{{"));
    let comment = "# `status` and each failover use this check. With `on = \"NODE\"` that node runs it.";
    let mut table =
        format!("\n{comment}\n[service]\n{key} = {}\n", literal(page.as_ref().map_or(&value, |it| &it.url)));
    if let Some(page) = page {
        if let Some(title) = &page.title {
            warn(&format!(
                "note: the service counts as down unless its page contains `{}`.\n  \
                 If that title changes, correct `text` under [service] in the site file.",
                escape_line(title)
            ));
        }
        table.extend(page.title.map(|title| format!("text = {}   # the page must contain it\n", literal(&title))));
        table += if page.is_untrusted { "insecure = true   # its certificate cannot be verified\n" } else { "" };
    }
    Ok(table)
}
