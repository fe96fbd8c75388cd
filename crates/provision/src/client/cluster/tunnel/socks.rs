//! The server side of SOCKS5 (RFC 1928) with a password (RFC 1929), as far as the client library uses it.

use std::io::{self, Read as _, Write as _};
use std::net::{IpAddr, SocketAddr, TcpStream};

const VERSION: u8 = 5;
const PASSWORD_METHOD: u8 = 2;
const IPV4: u8 = 1;
const IPV6: u8 = 4;

/// Authenticates a client, and returns the `host:port` that it asks for.
pub(super) fn read_request(client: &mut TcpStream, password: &str) -> io::Result<String> {
    let [_version] = array(client)?;
    let _methods = prefixed(client)?;
    client.write_all(&[VERSION, PASSWORD_METHOD])?;
    let [_version] = array(client)?;
    let (_user, given) = (prefixed(client)?, prefixed(client)?);
    if given.len() != password.len() || !openssl::memcmp::eq(&given, password.as_bytes()) {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    client.write_all(&[1, 0])?;
    let [_version, _command, _reserved, kind] = array(client)?;
    let address = match kind {
        IPV4 => IpAddr::from(array::<4>(client)?),
        IPV6 => IpAddr::from(array::<16>(client)?),
        _ => {
            let host = prefixed(client)?;
            return Ok(format!("{}:{}", String::from_utf8_lossy(&host), u16::from_be_bytes(array(client)?)));
        }
    };
    Ok(SocketAddr::new(address, u16::from_be_bytes(array(client)?)).to_string())
}

/// Sends the success reply to the client.
pub(super) fn confirm(client: &mut TcpStream) -> io::Result<()> {
    client.write_all(&[VERSION, 0, 0, IPV4, 0, 0, 0, 0, 0, 0])
}

fn array<const N: usize>(client: &mut TcpStream) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    client.read_exact(&mut bytes).map(|()| bytes)
}

/// Reads a byte string with a one-byte length prefix.
fn prefixed(client: &mut TcpStream) -> io::Result<Vec<u8>> {
    let [length] = array(client)?;
    let mut bytes = vec![0; length.into()];
    client.read_exact(&mut bytes).map(|()| bytes)
}
