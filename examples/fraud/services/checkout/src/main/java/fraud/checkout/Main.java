package fraud.checkout;

import fraud.CheckoutService;
import fraud.events.fraud.Payment;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;

/** Takes a sample payment every second. */
public final class Main {
    public static void main(String[] args) {
        CheckoutService.run((producer, context) -> {
            for (int number = 1; context.sleep(Duration.ofSeconds(1)); number++) {
                BigDecimal amount = BigDecimal.valueOf(number % 4 * 4000 + 99, 2);
                producer.queuePayments("card-" + number % 20, new Payment("p" + number, amount, Instant.now()));
            }
        });
    }
}
