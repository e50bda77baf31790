// The load of `./dev bench --only partitions`: several producers send records with keys to many
// partitions, and a consumer group reads them. Any broker that speaks Kafka's protocol will do.
//
// The program prints three lines of JSON: one when the measured time starts, one when it ends, and
// one with the figures. The caller reads its own counters, or injects a fault, at the first two.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The program fails when it takes this much longer than its warm-up and its measured time.
const patience = 10 * time.Minute

var (
	brokers    = flag.String("brokers", "", "host:port,...")
	name       = flag.String("name", "", "of the consumer group; the topics are NAME-0, NAME-1, ...")
	topicCount = flag.Int("topics", 1, "to create")
	partitions = flag.Int("partitions", 1, "of each topic")
	replicas   = flag.Int("replicas", 1, "of each partition")
	producers  = flag.Int("producers", 4, "clients that produce")
	consumers  = flag.Int("consumers", 0, "members of the consumer group")
	size       = flag.Int("size", 1024, "bytes of a record's value, at least 8")
	skew       = flag.Float64("skew", 0, "exponent of Zipf's law for the keys, above 1; 0: even keys")
	rate       = flag.Int("rate", 0, "records a second of all producers; 0: as the window allows")
	window     = flag.Int("window", 4096, "records in flight of all producers, without a rate")
	warmUp     = flag.Duration("warm-up", 2*time.Second, "not measured")
	duration   = flag.Duration("duration", 6*time.Second, "measured")
	impatient  = flag.Bool("impatient", false, "producers give up on a silent node within 0.5 s")
	keep       = flag.Bool("keep", false, "do not delete the topics")
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func say(line map[string]any) { check(json.NewEncoder(os.Stdout).Encode(line)) }

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*brokers, ",")...))...)
	check(err)
	return client
}

// Creates the topics and writes one record to each partition, so that each has a leader and a file
// before the clock starts.
func createTopics(admin *kadm.Client) (topics []string) {
	var first []*kgo.Record
	for number := range *topicCount {
		topic := fmt.Sprintf("%s-%d", *name, number)
		_, err := admin.CreateTopic(context.Background(), int32(*partitions), int16(*replicas), nil, topic)
		check(err)
		topics = append(topics, topic)
		for partition := range int32(*partitions) {
			first = append(first, &kgo.Record{Topic: topic, Partition: partition, Value: make([]byte, 8)})
		}
	}
	client := connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(250*time.Millisecond))
	defer client.Close()
	check(client.ProduceSync(context.Background(), first...).FirstErr())
	return topics
}

// Waits until all replicas of all partitions are in sync. Returns the address of the leader of the
// first partition.
func awaitReplicas(admin *kadm.Client, topics []string) string {
	for ; ; time.Sleep(250 * time.Millisecond) {
		metadata, err := admin.Metadata(context.Background(), topics...)
		check(err)
		inSync := 0
		metadata.Topics.EachPartition(func(partition kadm.PartitionDetail) {
			if partition.Err == nil && len(partition.ISR) >= *replicas {
				inSync++
			}
		})
		if inSync < len(topics)**partitions {
			continue
		}
		for _, broker := range metadata.Brokers {
			if broker.NodeID == metadata.Topics[topics[0]].Partitions[0].Leader {
				return fmt.Sprintf("%s:%d", broker.Host, broker.Port)
			}
		}
	}
}

func main() {
	flag.Parse()
	if *brokers == "" || *name == "" || *size < 8 || (*skew != 0 && *skew <= 1) {
		log.Fatal("-brokers and -name are required, -size is at least 8, and -skew is 0 or above 1")
	}
	time.AfterFunc(*warmUp+*duration+patience, func() {
		log.Fatalf("the broker has kept the load waiting for %v", patience)
	})
	admin := kadm.NewClient(connect(kgo.MetadataMinAge(100 * time.Millisecond)))
	admin.SetTimeoutMillis(120_000)
	topics := createTopics(admin)
	awaitReplicas(admin, topics)

	run := newLoad(topics)
	run.startConsumers()
	run.startProducers()
	time.Sleep(*warmUp)
	leader := awaitReplicas(admin, topics[:1])
	began := time.Now()
	run.measuring.Store(true)
	say(map[string]any{"leader": leader})
	time.Sleep(*duration)
	run.measuring.Store(false)
	say(map[string]any{"seconds": time.Since(began).Seconds(), "records": run.acks.count.Load()})

	run.finish()
	if !*keep {
		deleted, err := admin.DeleteTopics(context.Background(), topics...)
		check(err)
		check(deleted.Error())
	}
	say(run.figures())
}
