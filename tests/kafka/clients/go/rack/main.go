// The command rack SERVERS TOPIC PARTITIONS RACK reads a topic from its beginning for racks.py. Each
// line has the partition, the offset, and the microseconds since the time at the value's front.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.ConsumeTopics(os.Args[2]), kgo.Rack(os.Args[4]))
	if err != nil {
		log.Fatal(err)
	}
	for {
		consumer.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) {
			sent, err := strconv.ParseInt(string(record.Value[:16]), 10, 64)
			if err != nil {
				log.Fatal(err)
			}
			fmt.Println(record.Partition, record.Offset, time.Now().UnixMicro()-sent)
		})
	}
}
