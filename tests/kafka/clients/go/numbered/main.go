// The program writes or reads a topic in which each value follows from its partition and offset. A
// reader therefore checks gigabytes without a ledger. tests/system/tiering/remote_large_test.py runs it.
//
//	numbered FLAGS write|read FIRST:END...
//
// Each partition has one argument with its offsets. Five times a second, and at its end, the program
// prints the offset that each partition has reached. A wrong offset or value ends it with 1.
package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kafkaclients/story"
)

const noiseBytes = 1 << 20

var (
	brokers  = flag.String("brokers", "", "host:port,...")
	topic    = flag.String("topic", "", "it exists already")
	user     = flag.String("user", "", "logs in with SCRAM-SHA-256")
	password = flag.String("password", "", "of the user")
	size     = flag.Int("size", 8192, "bytes of a value")
	rate     = flag.Float64("rate", 1e9, "records a second that are written at most")

	noise []byte
	mutex sync.Mutex // The mutex guards `reached`.
	// The records below these offsets are acknowledged or read.
	reached, ends []int64
)

func keyOf(partition int32, offset int64) []byte {
	return binary.BigEndian.AppendUint64([]byte{byte(partition)}, uint64(offset))
}

func valueOf(partition int32, offset int64) []byte {
	return noise[(offset*7919+int64(partition)*104729)%noiseBytes:][:*size]
}

func advance(record *kgo.Record) {
	mutex.Lock()
	defer mutex.Unlock()
	partition, due := record.Partition, reached[record.Partition]
	if record.Offset != due || due >= ends[partition] || !bytes.Equal(record.Key, keyOf(partition, due)) ||
		!bytes.Equal(record.Value, valueOf(partition, due)) {
		log.Fatalf("partition %d: offset %d is due, and the record has offset %d, key %x, value %.16x",
			partition, due, record.Offset, record.Key, record.Value)
	}
	reached[partition]++
}

func snapshot() []int64 {
	mutex.Lock()
	defer mutex.Unlock()
	return slices.Clone(reached)
}

func report() { story.Must(json.NewEncoder(os.Stdout).Encode(snapshot())) }

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*brokers, ",")...),
		kgo.SASL(scram.Auth{User: *user, Pass: *password}.AsSha256Mechanism()), kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(250*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 250 * time.Millisecond }))...)
	story.Must(err)
	return client
}

// The writer does not make up for a stall, so the rate also holds after a fault.
func write() {
	client := connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedBytes(16<<20))
	due := time.Now()
	for next := snapshot(); !slices.Equal(next, ends); {
		for partition := range int32(len(next)) {
			if next[partition] == ends[partition] {
				continue
			}
			if due = due.Add(time.Duration(1e9 / *rate)); time.Since(due) > time.Second/10 {
				due = time.Now()
			}
			time.Sleep(time.Until(due).Truncate(10 * time.Millisecond))
			client.Produce(context.Background(), &kgo.Record{Topic: *topic, Partition: partition,
				Key: keyOf(partition, next[partition]), Value: valueOf(partition, next[partition])},
				func(record *kgo.Record, err error) {
					story.Must(err)
					advance(record)
				})
			next[partition]++
		}
	}
	story.Must(client.Flush(context.Background()))
}

func read() {
	firsts := map[int32]kgo.Offset{}
	for partition, first := range snapshot() {
		firsts[int32(partition)] = kgo.NewOffset().At(first)
	}
	client := connect(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{*topic: firsts}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchMaxWait(500*time.Millisecond))
	for !slices.Equal(snapshot(), ends) {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, partition int32, err error) {
			log.Printf("partition %d: %v", partition, err)
			if _, lost := errors.AsType[*kgo.ErrDataLoss](err); lost || errors.Is(err, kerr.OffsetOutOfRange) {
				os.Exit(1)
			}
		})
		fetches.EachRecord(advance)
	}
}

func main() {
	flag.Parse()
	role := map[string]func(){"write": write, "read": read}[flag.Arg(0)]
	if role == nil {
		log.Fatal("the role is write or read")
	}
	for _, word := range flag.Args()[1:] {
		var first, end int64
		_, err := fmt.Sscanf(word, "%d:%d", &first, &end)
		story.Must(err)
		reached, ends = append(reached, first), append(ends, end)
	}
	noise = make([]byte, noiseBytes+*size)
	rand.NewChaCha8([32]byte{}).Read(noise)
	go func() {
		for range time.Tick(200 * time.Millisecond) {
			report()
		}
	}()
	role()
	report()
}
