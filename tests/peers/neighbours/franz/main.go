// An application on franz-go with its defaults. Its role is `produce` or `consume`.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type order struct {
	ID   int    `json:"id"`
	Note string `json:"note"`
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	servers := strings.Split(os.Getenv("TOPOLOGY_BOOTSTRAP_SERVERS"), ",")
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(servers...))...)
	check(err)
	return client
}

func produce(ctx context.Context) {
	client := connect()
	for id := 1; ; id++ {
		value, err := json.Marshal(order{id, strings.Repeat("n", 500)})
		check(err)
		record := &kgo.Record{Topic: "orders", Key: fmt.Appendf(nil, "key-%d", id%40), Value: value}
		check(client.ProduceSync(ctx, record).FirstErr())
		fmt.Println("sent", id)
		time.Sleep(20 * time.Millisecond)
	}
}

func consume(ctx context.Context) {
	client := connect(kgo.ConsumerGroup("ledger"), kgo.ConsumeTopics("invoices"))
	for {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			var invoice order
			check(json.Unmarshal(record.Value, &invoice))
			fmt.Println("read", invoice.ID, string(record.Key), record.Partition)
		}
	}
}

func main() {
	if os.Args[1] == "produce" {
		produce(context.Background())
	} else {
		consume(context.Background())
	}
}
