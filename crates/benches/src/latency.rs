//! Makes a local Kafka cluster look remote, with a proxy in front of each broker that delays both directions.
//!
//! Requests are pipelined, as on a real network. The proxies do not limit the bandwidth, and do not support TLS.

use std::io::{self, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use topology_tests::late_requests::{read_frame, replace_port};

/// Starts the proxies, which run until the process exits, and returns their bootstrap servers.
///
/// # Panics
///
/// Unless `servers` has the advertised address of every broker as `IP:PORT`, on this machine and separated by commas.
pub fn add(servers: &str, round_trip: Duration) -> String {
    let (routes, listeners): (Vec<Route>, Vec<TcpListener>) = servers.split(',').map(Route::bind).unzip();
    let network = Arc::new(Network { routes, delay: round_trip / 2 });
    for (route, listener) in network.routes.iter().zip(listeners) {
        let broker = route.broker;
        let network = Arc::clone(&network);
        thread::spawn(move || {
            for client in listener.incoming().map_while(Result::ok) {
                let network = Arc::clone(&network);
                // If the broker is down, the client sees a closed connection.
                thread::spawn(move || drop(network.serve(&client, broker)));
            }
        });
    }
    network.routes.iter().map(|route| route.proxy.to_string()).collect::<Vec<_>>().join(",")
}

struct Network {
    routes: Vec<Route>,
    /// The delay in each direction.
    delay: Duration,
}

struct Route {
    broker: SocketAddr,
    proxy: SocketAddr,
}

impl Network {
    fn serve(&self, client: &TcpStream, broker: SocketAddr) -> io::Result<()> {
        let broker = TcpStream::connect(broker)?;
        client.set_nodelay(true).and_then(|()| broker.set_nodelay(true))?;
        thread::scope(|scope| {
            scope.spawn(|| self.forward(client, &broker, &[]));
            self.forward(&broker, client, &self.routes);
        });
        Ok(())
    }

    /// Forwards frames until either side closes. One thread reads and another writes, so that the delays overlap.
    fn forward(&self, from: &TcpStream, mut to: &TcpStream, redirects: &[Route]) {
        let (sender, frames) = mpsc::channel::<(Instant, Vec<u8>)>();
        thread::scope(|scope| {
            scope.spawn(move || {
                let mut arrivals = std::iter::from_fn(|| read_frame(from).ok());
                arrivals.all(|frame| sender.send((Instant::now() + self.delay, frame)).is_ok())
            });
            for (due, mut frame) in frames {
                for route in redirects {
                    replace_port(&mut frame, &route.broker.to_string(), route.proxy.port());
                }
                thread::sleep(due.saturating_duration_since(Instant::now()));
                if to.write_all(&frame).is_err() {
                    break;
                }
            }
            for stream in [from, to] {
                drop(stream.shutdown(Shutdown::Both));
            }
        });
    }
}

impl Route {
    fn bind(broker: &str) -> (Self, TcpListener) {
        let broker: SocketAddr = broker.parse().expect("a broker's address is IP:PORT");
        let listener = TcpListener::bind((broker.ip(), 0)).expect("a port is free");
        (Self { broker, proxy: listener.local_addr().expect("the listener is bound") }, listener)
    }
}
