// The account aggregate in Axon, without Axon Server and in its fastest configuration: commands are in-process calls, every account
// is cached, and events are stored only in memory, so nothing survives a crash.
//
// The arguments are the numbers of commands and accounts. Prints `first` once the accounts are open and the JIT compiler has warmed
// up, and `done` once every command has produced its event. Exits when stdin closes.

import static org.axonframework.modelling.command.AggregateLifecycle.apply;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

import org.axonframework.commandhandling.CommandHandler;
import org.axonframework.commandhandling.gateway.CommandGateway;
import org.axonframework.commandhandling.gateway.DefaultCommandGateway;
import org.axonframework.commandhandling.SimpleCommandBus;
import org.axonframework.common.caching.WeakReferenceCache;
import org.axonframework.eventsourcing.EventSourcingHandler;
import org.axonframework.eventsourcing.EventSourcingRepository;
import org.axonframework.eventsourcing.eventstore.EmbeddedEventStore;
import org.axonframework.eventsourcing.eventstore.inmemory.InMemoryEventStorageEngine;
import org.axonframework.modelling.command.AggregateAnnotationCommandHandler;
import org.axonframework.modelling.command.AggregateIdentifier;
import org.axonframework.modelling.command.TargetAggregateIdentifier;

public class Accounts {
    static final int WARM_UP_COMMANDS = 100_000;

    public record Open(String id) {}

    public record Change(@TargetAggregateIdentifier String id, long amount) {}

    public record Opened(String id) {}

    public record Changed(long amount) {}

    public static class Account {
        @AggregateIdentifier
        String id;
        long balance;

        Account() {}

        @CommandHandler
        Account(Open open) {
            apply(new Opened(open.id()));
        }

        @CommandHandler
        void decide(Change change) {
            if (balance + change.amount() < 0) {
                throw new IllegalStateException("insufficient funds");
            }
            apply(new Changed(change.amount()));
        }

        @EventSourcingHandler
        void evolve(Opened opened) {
            id = opened.id();
        }

        @EventSourcingHandler
        void evolve(Changed changed) {
            balance += changed.amount();
        }
    }

    /** A cache that never evicts. On a miss, the in-memory event store would scan all events. */
    static class UnboundedCache extends WeakReferenceCache {
        final Map<Object, Object> strongReferences = new ConcurrentHashMap<>();

        @Override
        public void put(Object key, Object value) {
            strongReferences.put(key, value);
            super.put(key, value);
        }
    }

    public static void main(String[] args) throws Exception {
        int commands = Integer.parseInt(args[0]);
        int accounts = Integer.parseInt(args[1]);
        CommandGateway gateway = gateway();
        IntStream.range(0, accounts).forEach(number -> gateway.sendAndWait(new Open("k" + number)));
        send(gateway, WARM_UP_COMMANDS, accounts);
        System.out.println("first");
        send(gateway, commands, accounts);
        System.out.println("processed");
        System.out.println("done");
        System.in.read();
    }

    static CommandGateway gateway() {
        var events = EmbeddedEventStore.builder().storageEngine(new InMemoryEventStorageEngine()).build();
        EventSourcingRepository<Account> repository =
                EventSourcingRepository.builder(Account.class).eventStore(events).cache(new UnboundedCache()).build();
        var bus = SimpleCommandBus.builder().build();
        AggregateAnnotationCommandHandler.<Account>builder().aggregateType(Account.class).repository(repository).build().subscribe(bus);
        return DefaultCommandGateway.builder().commandBus(bus).build();
    }

    /** Sends the commands in parallel on all cores. */
    static void send(CommandGateway gateway, int commands, int accounts) {
        IntStream.range(0, commands).parallel().forEach(number -> {
            gateway.sendAndWait(new Change("k" + number * 7919L % accounts, number % 1000));
        });
    }
}
