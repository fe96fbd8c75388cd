// Accounts in Axon, without its server and at its quickest: commands are calls within the process, every account is in a cache, and
// events stay in memory, so that nothing survives a crash. `commands accounts`; it says `first` when the accounts are open and the
// compiler is warm, and `done` when the commands have their events. It ends with its standard input.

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
    static final int WARM = 100_000;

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
                throw new IllegalStateException("there is not enough");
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

    /** Forgets nothing: the store in memory would look through all events for an account that is not here. */
    static class Everything extends WeakReferenceCache {
        final Map<Object, Object> held = new ConcurrentHashMap<>();

        @Override
        public void put(Object key, Object value) {
            held.put(key, value);
            super.put(key, value);
        }
    }

    public static void main(String[] words) throws Exception {
        int commands = Integer.parseInt(words[0]);
        int accounts = Integer.parseInt(words[1]);
        CommandGateway gateway = gateway();
        IntStream.range(0, accounts).forEach(number -> gateway.sendAndWait(new Open("k" + number)));
        send(gateway, WARM, accounts);
        System.out.println("first");
        send(gateway, commands, accounts);
        System.out.println("done");
        System.in.read();
    }

    static CommandGateway gateway() {
        var events = EmbeddedEventStore.builder().storageEngine(new InMemoryEventStorageEngine()).build();
        EventSourcingRepository<Account> repository =
                EventSourcingRepository.builder(Account.class).eventStore(events).cache(new Everything()).build();
        var bus = SimpleCommandBus.builder().build();
        AggregateAnnotationCommandHandler.<Account>builder().aggregateType(Account.class).repository(repository).build().subscribe(bus);
        return DefaultCommandGateway.builder().commandBus(bus).build();
    }

    /** On all cores. */
    static void send(CommandGateway gateway, int commands, int accounts) {
        IntStream.range(0, commands).parallel().forEach(number -> {
            gateway.sendAndWait(new Change("k" + number * 7919L % accounts, number % 1000));
        });
    }
}
