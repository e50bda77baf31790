// The load of `./dev bench --only partitions` and `--only loads`: several producers send records
// with keys to many partitions, and consumer groups read them. Any broker that speaks Kafka's
// protocol will do.
//
// The program prints three lines of JSON: one when the measured time starts, one when it ends, and
// one with the figures. The caller reads its own counters, or injects a fault, at the first two.
// With -each-second, each measured second adds a line with its latencies between the first two.
// With -fill or -delete, the program prints nothing.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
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
	name       = flag.String("name", "", "the topics and the consumer groups are NAME-0, NAME-1, ...")
	topicCount = flag.Int("topics", 1, "to create")
	partitions = flag.Int("partitions", 1, "of each topic")
	replicas   = flag.Int("replicas", 1, "of each partition")
	producers  = flag.Int("producers", 4, "clients that produce")
	consumers  = flag.Int("consumers", 0, "members of all consumer groups")
	size       = flag.Int("size", 1024, "bytes of a record's value, at least 8")
	skew       = flag.Float64("skew", 0, "exponent of Zipf's law for the keys, above 1; 0: even keys")
	rate       = flag.Int("rate", 0, "records a second of all producers; 0: as the window allows")
	window     = flag.Int("window", 4096, "records in flight of all producers, without a rate")
	warmUp     = flag.Duration("warm-up", 2*time.Second, "not measured")
	duration   = flag.Duration("duration", 6*time.Second, "measured")
	eachSecond = flag.Bool("each-second", false, "print the latencies of each measured second")
	impatient  = flag.Bool("impatient", false, "producers give up on a silent node within 0.5 s")
	keep       = flag.Bool("keep", false, "do not delete the topics")
	existing   = flag.Bool("existing", false, "neither create nor delete the topics")
	groups     = flag.Int("groups", 1, "consumer groups among which the consumers are divided")
	codec      = flag.String("codec", "none", "none, lz4 or zstd; with a codec the values are text")
	authority  = flag.String("ca", "", "use TLS, and trust the certificates of this PEM file")
	fill       = flag.Int("fill", 0, "only write so many records, and keep the topics")
	replay     = flag.Int("replay", 0, "so many consumers each read the topics that -fill has left")
	remove     = flag.Bool("delete", false, "only delete the topics that -fill has left")
	batch      = flag.Int("batch", 0, "records in each batch of -fill; 0: as the producers make them")
	keyless    = flag.Bool("keyless", false, "records have no keys")
	flush      = flag.Bool("flush", false, "create the topics with flush.messages=1")
	distance   = flag.Duration("distance", 0, "delay before each request of -replay")
	fetchBytes = flag.Int("fetch-bytes", 0, "limit of a response of -replay; 0: the client's default")
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func say(line map[string]any) { check(json.NewEncoder(os.Stdout).Encode(line)) }

func connect(options ...kgo.Opt) *kgo.Client {
	if *authority != "" {
		pem, err := os.ReadFile(*authority)
		check(err)
		trusted := x509.NewCertPool()
		if !trusted.AppendCertsFromPEM(pem) {
			log.Fatalf("%s has no certificate", *authority)
		}
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: trusted}))
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*brokers, ",")...))...)
	check(err)
	return client
}

func topicNames() (topics []string) {
	for number := range *topicCount {
		topics = append(topics, fmt.Sprintf("%s-%d", *name, number))
	}
	return topics
}

func deleteTopics(admin *kadm.Client, topics []string) {
	deleted, err := admin.DeleteTopics(context.Background(), topics...)
	check(err)
	check(deleted.Error())
}

// Creates the topics and writes one record to each partition, so that each has a leader and a file
// before the clock starts.
func createTopics(admin *kadm.Client, topics []string) {
	var first []*kgo.Record
	settings := map[string]*string{}
	if *flush {
		settings["flush.messages"] = new("1")
	}
	for _, topic := range topics {
		_, err := admin.CreateTopic(context.Background(), int32(*partitions), int16(*replicas), settings, topic)
		check(err)
		for partition := range int32(*partitions) {
			first = append(first, &kgo.Record{Topic: topic, Partition: partition, Value: make([]byte, 8)})
		}
	}
	client := connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(250*time.Millisecond))
	defer client.Close()
	check(client.ProduceSync(context.Background(), first...).FirstErr())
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
	if _, known := codecs[*codec]; !known || *groups < 1 || *consumers%*groups != 0 {
		log.Fatal("-codec is none, lz4 or zstd, and -consumers is a multiple of -groups")
	}
	if *batch > 0 && (*topicCount > 1 || *replicas > 1 || *codec != "none") {
		log.Fatal("-batch needs one topic, one replica and no codec")
	}
	time.AfterFunc(*warmUp+*duration+patience, func() {
		log.Fatalf("the broker has kept the load waiting for %v", patience)
	})
	admin := kadm.NewClient(connect(kgo.MetadataMinAge(100 * time.Millisecond)))
	admin.SetTimeoutMillis(120_000)
	topics := topicNames()
	if *remove {
		deleteTopics(admin, topics)
		return
	}
	if *replay > 0 {
		replayTopics(admin, topics)
		return
	}
	if !*existing {
		createTopics(admin, topics)
	}
	awaitReplicas(admin, topics)

	if *fill > 0 && *batch > 0 {
		details, err := admin.ListTopics(context.Background(), topics...)
		check(err)
		fillWithFixedBatches(topics[0], details[topics[0]].ID)
		return
	}
	run := newLoad(topics)
	if *fill > 0 {
		run.startProducers()
		run.clients.Wait()
		return
	}
	run.startConsumers()
	run.startProducers()
	time.Sleep(*warmUp)
	leader := awaitReplicas(admin, topics[:1])
	began := time.Now()
	run.measuring.Store(true)
	say(map[string]any{"leader": leader})
	for second := time.Second; *eachSecond && second <= *duration; second += time.Second {
		time.Sleep(time.Until(began.Add(second)))
		say(run.acks.sinceLastCall())
	}
	time.Sleep(time.Until(began.Add(*duration)))
	run.measuring.Store(false)
	say(map[string]any{"seconds": time.Since(began).Seconds(), "records": run.acks.count.Load(),
		"warm_up_records": run.unmeasured.Load()})

	run.finish()
	if !*keep && !*existing {
		deleteTopics(admin, topics)
	}
	say(run.figures())
}
