package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	sampleEvery = 8       // One of so many records gives a latency.
	pacedSlots  = 1 << 14 // A producer with a rate has at most so many records in flight.
	unevenKeys  = 1 << 20 // Uneven keys are drawn from so many.
)

var codecs = map[string]kgo.CompressionCodec{"none": kgo.NoCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}

// Latencies count from the time at which a record was due, so that a stall is not hidden.
type latencies struct {
	count   atomic.Int64
	mutex   sync.Mutex
	samples []time.Duration
}

func (l *latencies) add(due time.Time) {
	if l.count.Add(1)%sampleEvery == 0 {
		taken := time.Since(due)
		l.mutex.Lock()
		l.samples = append(l.samples, taken)
		l.mutex.Unlock()
	}
}

// Adds the median and the p99 to the figures, unless there is no sample. All clients have ended.
func (l *latencies) report(figures map[string]any, prefix string) {
	if len(l.samples) == 0 {
		return
	}
	slices.Sort(l.samples)
	figures[prefix+"_p50_ms"] = l.samples[(len(l.samples)-1)/2].Seconds() * 1000
	figures[prefix+"_p99_ms"] = l.samples[(len(l.samples)-1)*99/100].Seconds() * 1000
}

// Returns the figures of the samples so far, and forgets these.
func (l *latencies) sinceLastCall() map[string]any {
	l.mutex.Lock()
	taken := latencies{samples: l.samples}
	l.samples = nil
	l.mutex.Unlock()
	figures := map[string]any{}
	taken.report(figures, "ack")
	return figures
}

// The producers and consumers of one run. A value starts with the time at which its record was due.
type load struct {
	topics           []string
	epoch            time.Time
	running          context.Context
	stop             context.CancelFunc
	clients          sync.WaitGroup
	measuring        atomic.Bool
	acks, deliveries latencies
	consumed         atomic.Int64
	unmeasured       atomic.Int64 // records acknowledged outside the measured time
	// This is the longest wait for an acknowledgement in ns, of a load with a rate. Acknowledgements
	// that arrive after the measured time count, too: a failover may outlast it.
	longestWait atomic.Int64
}

func newLoad(topics []string) *load {
	running, stop := context.WithCancel(context.Background())
	return &load{topics: topics, epoch: time.Now(), running: running, stop: stop}
}

// Returns when each consumer group has formed and has read the first record of each partition.
func (l *load) startConsumers() {
	if *consumers == 0 {
		return
	}
	for number := range *consumers {
		l.clients.Go(func() { l.consume(fmt.Sprintf("%s-%d", *name, number%*groups)) })
	}
	for l.consumed.Load() < int64(len(l.topics)**partitions**groups) {
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(time.Second) // The last member may still be joining.
}

func (l *load) consume(group string) {
	client := connect(kgo.ConsumeTopics(l.topics...), kgo.ConsumerGroup(group),
		kgo.FetchMaxWait(500*time.Millisecond), kgo.HeartbeatInterval(300*time.Millisecond))
	defer client.Close()
	for l.running.Err() == nil {
		client.PollFetches(l.running).EachRecord(func(record *kgo.Record) {
			l.consumed.Add(1)
			if l.measuring.Load() {
				l.deliveries.add(l.epoch.Add(time.Duration(binary.LittleEndian.Uint64(record.Value))))
			}
		})
	}
}

func (l *load) startProducers() {
	for number := range *producers {
		l.clients.Go(func() { l.produce(number) })
	}
}

func producerOptions() []kgo.Opt {
	options := []kgo.Opt{kgo.ProducerLinger(time.Millisecond), kgo.MaxBufferedRecords(1 << 20),
		kgo.ProducerBatchCompression(codecs[*codec])}
	if !*impatient {
		return options
	}
	// With its defaults the client waits 20 s for a paused node, which would hide the election.
	return append(options, kgo.ProduceRequestTimeout(250*time.Millisecond),
		kgo.RequestTimeoutOverhead(250*time.Millisecond), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 25 * time.Millisecond }),
		kgo.UnknownTopicRetries(-1))
}

func keySource() func() uint64 {
	if *skew == 0 {
		return rand.Uint64
	}
	return rand.NewZipf(rand.New(rand.NewPCG(rand.Uint64(), 0)), *skew, 1, unevenKeys-1).Uint64
}

// Returns a buffer for a value and its key. With a codec, the value compresses about as events in
// JSON do, and differs from the other values of its batch.
func newBuffer(noise []byte) []byte {
	buffer := slices.Clone(noise)
	for at := 0; *codec != "none" && at < *size; {
		at += copy(buffer[at:], fmt.Sprintf(`{"order":%d,"state":"shipped","customer":"c%05d"},`,
			rand.Uint32(), rand.IntN(50000)))
	}
	return buffer
}

// Sends records until the load stops or the topics are filled, and then waits for their
// acknowledgements.
func (l *load) produce(number int) {
	client := connect(producerOptions()...)
	defer client.Close()
	slots := pacedSlots
	if *rate == 0 {
		slots = max(*window / *producers, 1)
	}
	free := make(chan []byte, slots) // Each buffer holds a value and, behind it, a key.
	for range slots {
		free <- nil
	}
	noise := make([]byte, *size+8)
	for at := range noise {
		noise[at] = byte(rand.Uint32())
	}
	nextKey, start := keySource(), time.Now()
	for sent := 0; l.running.Err() == nil && (*fill == 0 || sent**producers+number < *fill); sent++ {
		buffer := <-free
		if buffer == nil {
			buffer = newBuffer(noise)
		}
		due := time.Now()
		if *rate > 0 {
			due = start.Add(time.Duration(float64(sent**producers+number) / float64(*rate) * 1e9))
			time.Sleep(time.Until(due))
		}
		key := nextKey()
		binary.LittleEndian.PutUint64(buffer, uint64(due.Sub(l.epoch)))
		binary.LittleEndian.PutUint64(buffer[*size:], key)
		record := &kgo.Record{Topic: l.topics[key%uint64(len(l.topics))], Key: buffer[*size:],
			Value: buffer[:*size]}
		if *keyless {
			record.Key = nil
		}
		counts := l.measuring.Load()
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) {
			if err != nil {
				log.Fatalf("a record failed: %v", err)
			}
			l.acknowledged(due, counts)
			free <- buffer
		})
	}
	check(client.Flush(context.Background()))
}

func (l *load) acknowledged(due time.Time, sentWhileMeasuring bool) {
	if l.measuring.Load() {
		l.acks.add(due)
	} else {
		l.unmeasured.Add(1)
	}
	if *rate == 0 || !sentWhileMeasuring {
		return
	}
	for waited := int64(time.Since(due)); ; {
		longest := l.longestWait.Load()
		if waited <= longest || l.longestWait.CompareAndSwap(longest, waited) {
			return
		}
	}
}

// Returns when all records are acknowledged and all clients are closed.
func (l *load) finish() {
	l.stop()
	l.clients.Wait()
}

func (l *load) figures() map[string]any {
	figures := map[string]any{}
	l.acks.report(figures, "ack")
	l.deliveries.report(figures, "delivery")
	if *rate > 0 {
		figures["longest_wait_s"] = time.Duration(l.longestWait.Load()).Seconds()
	}
	return figures
}
