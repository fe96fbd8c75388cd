//! Turns the login of a driver without TLS into MySQL's login with TLS.
//!
//! The two differ in one more packet, and in the password: without TLS, a client encrypts it with the server's RSA key.

use std::io;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::Transport;

/// The capability `CLIENT_SSL`, in the second byte of the flags.
const TLS_FLAG: u8 = 0x08;
/// The request for TLS is the start of the client's first packet. The user's name follows it.
const REQUEST_BYTES: usize = 32;
const OK: u8 = 0x00;
const SWITCH_PLUGIN: u8 = 0xfe;
const ERROR: u8 = 0xff;
/// The request of `caching_sha2_password` for the password.
const SEND_PASSWORD: [u8; 2] = [0x01, 0x04];
/// The plugin that always needs the password.
const SHA256_PLUGIN: &[u8] = b"sha256_password\0";

pub(super) struct Packet {
    sequence: u8,
    payload: Vec<u8>,
}

impl Packet {
    pub(super) async fn read(stream: &mut impl Transport) -> io::Result<Self> {
        let header = stream.read_u32_le().await?;
        let mut payload = vec![0; (header & 0x00ff_ffff) as usize];
        stream.read_exact(&mut payload).await?;
        Ok(Self { sequence: header.to_le_bytes()[3], payload })
    }

    pub(super) async fn write(&self, stream: &mut impl Transport) -> io::Result<()> {
        stream.write_all(&[&self.payload.len().to_le_bytes()[..3], &[self.sequence], &self.payload].concat()).await
    }

    pub(super) fn is_error(&self) -> bool {
        self.payload.first() == Some(&ERROR)
    }

    /// Whether this greeting has the capability. The flags follow the server's version, an id, a nonce and a filler.
    pub(super) fn offers_tls(&self) -> bool {
        let flags = self.payload.iter().position(|byte| *byte == 0).and_then(|end| self.payload.get(end + 15));
        !self.is_error() && flags.is_some_and(|flags| flags & TLS_FLAG != 0)
    }

    /// This response to a greeting with `user` in place of `token`; `None` if it names another user.
    pub(super) fn with_user(self, token: &str, user: &str) -> Option<Self> {
        let (request, rest) = self.payload.split_at_checked(REQUEST_BYTES)?;
        let rest = rest.strip_prefix(token.as_bytes()).filter(|rest| rest.first() == Some(&0))?;
        Some(Self { sequence: self.sequence, payload: [request, user.as_bytes(), rest].concat() })
    }
}

/// Returns the client's response to the greeting.
pub(super) async fn greet(mut greeting: Packet, client: &mut impl Transport) -> io::Result<Packet> {
    // The client would ask for the RSA key at once. After another plugin, the server switches to the user's.
    if let Some(start) = greeting.payload.strip_suffix(SHA256_PLUGIN) {
        greeting.payload = [start, b"mysql_native_password\0"].concat();
    }
    greeting.write(client).await?;
    Packet::read(client).await
}

/// Asks the server for TLS, and returns the client's response as it must follow the handshake.
pub(super) async fn request_tls(response: Packet, server: &mut impl Transport) -> io::Result<Packet> {
    let Packet { sequence, mut payload } = response;
    let request = payload.get_mut(..REQUEST_BYTES).ok_or(io::ErrorKind::InvalidData)?;
    request[1] |= TLS_FLAG;
    Packet { sequence, payload: request.to_vec() }.write(server).await?;
    Ok(Packet { sequence: sequence.wrapping_add(1), payload })
}

/// Relays the rest of the login, and answers the requests for the password.
pub(super) async fn authenticate(
    response: Packet,
    password: &str,
    client: &mut impl Transport,
    server: &mut impl Transport,
) -> io::Result<()> {
    response.write(server).await?;
    loop {
        let packet = Packet::read(server).await?;
        let plugin = packet.payload.strip_prefix(&[SWITCH_PLUGIN]);
        if packet.payload == SEND_PASSWORD || plugin.is_some_and(|name| name.starts_with(SHA256_PLUGIN)) {
            let payload = [password.as_bytes(), &[0]].concat();
            Packet { sequence: packet.sequence.wrapping_add(1), payload }.write(server).await?;
            continue;
        }
        packet.write(client).await?;
        match packet.payload.first() {
            Some(&(OK | ERROR)) => return Ok(()),
            Some(&SWITCH_PLUGIN) => Packet::read(client).await?.write(server).await?,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Packet, REQUEST_BYTES};

    #[test]
    fn only_a_response_with_the_token_gets_the_user() {
        let payload = |user: &str| [&[0; REQUEST_BYTES][..], user.as_bytes(), b"\0rest"].concat();
        let relayed = |payload| Packet { sequence: 1, payload }.with_user("token", "cdc").map(|it| it.payload);
        assert_eq!(relayed(payload("token")), Some(payload("cdc")));
        for other in [payload("cdc"), payload("tokens"), Vec::new()] {
            assert_eq!(relayed(other), None);
        }
    }
}
