package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const commitInterval = 5 * time.Second // Kafka's clients commit so often by default.

var codecs = map[string]kgo.CompressionCodec{"none": kgo.NoCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(), "gzip": kgo.GzipCompression()}

// produce writes to each partition in turn.
func (w *worker) produce(c client) {
	// By default the client fails its records if a node is killed before its first response, because
	// it takes that for wrong settings of TLS.
	producer := w.connect(c, kgo.ProducerBatchCompression(codecs[c.How]), kgo.AlwaysRetryEOF(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var places []kgo.Record
	for topic, count := range c.Topics {
		for partition := range count {
			places = append(places, kgo.Record{Topic: topic, Partition: partition})
		}
	}
	began := time.Now()
	for number := 0; ; number++ {
		select {
		case <-w.stopProducing:
			_ = producer.Flush(context.Background())
			return
		case <-time.After(time.Until(began.Add(seconds(float64(number) / c.Rate)))):
		}
		id := fmt.Sprintf("%s %d.%d", c.Name, w.Number, number)
		record := places[number%len(places)]
		record.Value = []byte(id + "|" + strings.Repeat("x", w.RecordBytes-len(id)-1))
		w.add("sent", record.Topic, record.Partition, id)
		producer.Produce(context.Background(), &record, func(stored *kgo.Record, err error) {
			if err != nil {
				w.failed(c, err)
				return
			}
			w.add("acknowledged", stored.Topic, stored.Partition, stored.Offset, id)
			w.succeeded(c)
		})
	}
}

// read polls once, and reports the records before they can be committed.
func (w *worker) read(ctx context.Context, c client, consumer *kgo.Client) kgo.Fetches {
	fetches := consumer.PollFetches(ctx)
	fetches.EachError(func(_ string, _ int32, err error) {
		if !errors.Is(err, context.DeadlineExceeded) {
			w.failed(c, err)
		}
	})
	fetches.EachRecord(func(record *kgo.Record) {
		w.add("read", c.Name, c.Group, record.Topic, record.Partition, record.Offset)
	})
	if !fetches.Empty() {
		w.succeeded(c)
	}
	return fetches
}

// reading has the options of all consumers. One that is told "no commit" or "out of range" goes to
// the end, and so skips records.
func (w *worker) reading(more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
		kgo.FetchMaxWait(seconds(w.Times.FetchWait)))
}

func (w *worker) consumeInGroup(c client) {
	options := w.reading(kgo.ConsumerGroup(c.Group), kgo.SessionTimeout(seconds(w.Times.Session)),
		kgo.ConsumeTopics(slices.Collect(maps.Keys(c.Topics))...))
	switch c.How {
	case "consumer":
		options = append(options, kgo.ServerSideBalancer())
	case "range":
		options = append(options, kgo.Balancers(kgo.RangeBalancer()))
	}
	consumer := w.connect(c, options...)
	for {
		w.read(context.Background(), c, consumer)
	}
}

func (w *worker) consumeAssigned(c client) {
	for {
		pause := seconds(w.Times.Rest)
		if err := w.liveOnce(c); err != nil {
			w.failed(c, err)
			pause = time.Second
		}
		time.Sleep(pause)
	}
}

// liveOnce starts a consumer at its group's offsets, and ends it after its time.
func (w *worker) liveOnce(c client) error {
	life, end := context.WithTimeout(context.Background(), seconds(w.Times.Life))
	defer end()
	consumer := w.connect(c, w.reading()...)
	defer consumer.Close()
	admin := kadm.NewClient(consumer)
	start, started := context.WithTimeout(life, seconds(w.Times.Answer))
	defer started()
	committed, err := admin.FetchOffsets(start, c.Group)
	if err = errors.Join(err, committed.Error()); err != nil {
		return err
	}
	starts := map[string]map[int32]kgo.Offset{}
	for topic, count := range c.Topics {
		starts[topic] = map[int32]kgo.Offset{}
		for partition := range count {
			starts[topic][partition] = kgo.NewOffset().AtEnd()
			if found, known := committed.Lookup(topic, partition); known && found.At >= 0 {
				starts[topic][partition] = kgo.NewOffset().At(found.At)
			}
		}
	}
	consumer.AddConsumePartitions(starts)
	for life.Err() == nil {
		interval, cancel := context.WithTimeout(life, commitInterval)
		var read kgo.Fetches
		for interval.Err() == nil {
			read = append(read, w.read(interval, c, consumer)...)
		}
		cancel()
		answer, cancel := context.WithTimeout(context.Background(), commitInterval)
		err := admin.CommitAllOffsets(answer, c.Group, kadm.OffsetsFromFetches(read))
		cancel()
		if err != nil {
			w.failed(c, err)
		}
	}
	return nil
}

type place struct {
	topic     string
	partition int32
}

// poll asks what an exporter of lag and a console ask: topics, ends, groups and offsets. Any end
// is progress, as any record is for a consumer. Under a name of its own it also reports since when
// it has got all groups and the end of each partition, in whichever round.
func (w *worker) poll(c client) {
	admin := kadm.NewClient(w.connect(c, kgo.RequestRetries(1))) // The next round asks again.
	answered := map[place]float64{}
	for {
		ctx, cancel := context.WithTimeout(context.Background(), seconds(w.Times.Answer))
		ends, endsError := admin.ListEndOffsets(ctx)
		cancel()
		now := monotonic()
		ends.Each(func(end kadm.ListedOffset) {
			if end.Err == nil {
				answered[place{end.Topic, end.Partition}] = now
				w.succeededAt(c.Name, now)
			}
		})
		groupsError := w.askGroups(admin)
		if groupsError == nil && len(answered) >= w.Partitions {
			w.succeededAt(c.Name+".complete", slices.Min(slices.Collect(maps.Values(answered))))
		}
		pause := seconds(w.Times.Poll)
		if err := errors.Join(endsError, ends.Error(), groupsError); err != nil {
			w.failed(c, err)
			pause /= 2
		}
		time.Sleep(pause)
	}
}

// askGroups gives each of its four requests the time of one answer.
func (w *worker) askGroups(admin *kadm.Client) error {
	var groups []string
	// Each of the two descriptions refuses the groups of the other protocol, so only a failure of a
	// whole request counts.
	requests := []struct {
		name string
		ask  func(context.Context) error
	}{
		{"ListGroups", func(ctx context.Context) error {
			listed, err := admin.ListGroups(ctx)
			groups = listed.Groups()
			return err
		}},
		{"DescribeGroups", func(ctx context.Context) error {
			_, err := admin.DescribeGroups(ctx, groups...)
			return err
		}},
		{"ConsumerGroupDescribe", func(ctx context.Context) error {
			_, err := admin.DescribeConsumerGroups(ctx, groups...)
			return err
		}},
		{"OffsetFetch", func(ctx context.Context) error {
			return admin.FetchManyOffsets(ctx, groups...).Error()
		}},
	}
	for _, request := range requests {
		ctx, cancel := context.WithTimeout(context.Background(), seconds(w.Times.Answer))
		err := request.ask(ctx)
		cancel()
		if err != nil {
			return fmt.Errorf("%s: %w", request.name, err)
		}
	}
	return nil
}
