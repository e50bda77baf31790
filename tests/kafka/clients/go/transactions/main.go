// The load of `./dev bench --only transactions`. One producer writes to a new topic, and readers of
// both isolation levels may then read it. The program prints its figures as a line of JSON.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	recordBytes = 1024
	window      = 4096            // So many records are in flight at most.
	patience    = 5 * time.Minute // The program fails when it takes this much too long.
)

var (
	brokers    = flag.String("brokers", "", "host:port,...")
	name       = flag.String("name", "", "of the topic, and the transactional id")
	partitions = flag.Int("partitions", 1, "of the topic")
	records    = flag.Int("records", 0, "of each transaction")
	interval   = flag.Duration("interval", 0, "between commits; without it and -records: no transactions")
	read       = flag.Int("read", 0, "write so many transactions, and measure how fast they are read")
	warmUp     = flag.Duration("warm-up", time.Second, "not measured")
	duration   = flag.Duration("duration", 5*time.Second, "measured")

	ctx   = context.Background()
	value = make([]byte, recordBytes)
)

type figures map[string]float64

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*brokers, ",")...),
		kgo.MetadataMinAge(100*time.Millisecond))...)
	check(err)
	return client
}

func transactional() bool { return *records > 0 || *interval > 0 }

// Writes -records records, or writes for `span`, and commits. Returns the number of records.
func writeOnce(client *kgo.Client, span time.Duration) (count int) {
	if transactional() {
		check(client.BeginTransaction())
	}
	for began := time.Now(); count < *records || (*records == 0 && time.Since(began) < span); count++ {
		client.Produce(ctx, &kgo.Record{Partition: int32(count % *partitions), Value: value},
			func(_ *kgo.Record, err error) { check(err) })
	}
	check(client.Flush(ctx))
	if transactional() {
		check(client.EndTransaction(ctx, kgo.TryCommit))
	}
	return count
}

func measureWrites(client *kgo.Client, total time.Duration) figures {
	span := total
	if *interval > 0 {
		span = *interval
	}
	var took []float64
	count, began := 0, time.Now()
	for len(took) == 0 || time.Since(began) < total {
		start := time.Now()
		count += writeOnce(client, span)
		took = append(took, 1000*time.Since(start).Seconds())
	}
	seconds := time.Since(began).Seconds()
	result := figures{"mb_s": float64(count) * recordBytes / 1e6 / seconds}
	if transactional() {
		slices.Sort(took)
		result["per_s"] = float64(len(took)) / seconds
		result["p50_ms"], result["p99_ms"] = took[len(took)/2], took[len(took)*99/100]
	}
	return result
}

// Returns the seconds in which a new client reads the whole topic. A fetch of partitions that are
// read to their end waits, and holds up the others, so that wait is short.
func readAll(level kgo.IsolationLevel, count int) float64 {
	client := connect(kgo.ConsumeTopics(*name), kgo.FetchIsolationLevel(level),
		kgo.FetchMaxWait(10*time.Millisecond))
	defer client.Close()
	began := time.Now()
	for count > 0 {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		count -= fetches.NumRecords()
	}
	if count < 0 {
		log.Fatalf("the reader got %d records too many", -count)
	}
	return time.Since(began).Seconds()
}

// Both isolation levels read in turns, after a pass that fills the caches.
func measureReads(client *kgo.Client) figures {
	count := 0
	for range *read {
		count += writeOnce(client, *interval)
	}
	readAll(kgo.ReadCommitted(), count)
	var megabytes, committed, uncommitted float64
	for megabytes == 0 || committed+uncommitted < duration.Seconds() {
		uncommitted += readAll(kgo.ReadUncommitted(), count)
		committed += readAll(kgo.ReadCommitted(), count)
		megabytes += float64(count) * recordBytes / 1e6
	}
	return figures{"committed_mb_s": megabytes / committed, "uncommitted_mb_s": megabytes / uncommitted}
}

func main() {
	flag.Parse()
	if *brokers == "" || *name == "" || (*read > 0 && !transactional()) {
		log.Fatal("-brokers and -name are required, and -read needs -records or -interval")
	}
	time.AfterFunc(*warmUp+*duration+patience, func() {
		log.Fatalf("the broker has kept the load waiting for %v", patience)
	})
	_, _ = rand.Read(value)
	admin := kadm.NewClient(connect())
	_, err := admin.CreateTopic(ctx, int32(*partitions), -1, nil, *name)
	check(err)

	options := []kgo.Opt{kgo.DefaultProduceTopic(*name), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(window),
		kgo.UnknownTopicRetries(-1)}
	if transactional() {
		options = append(options, kgo.TransactionalID(*name))
	}
	client := connect(options...)
	var result figures
	if *read > 0 {
		result = measureReads(client)
	} else {
		measureWrites(client, *warmUp)
		result = measureWrites(client, *duration)
	}
	client.Close()
	_, err = admin.DeleteTopic(ctx, *name)
	check(err)
	check(json.NewEncoder(os.Stdout).Encode(result))
}
