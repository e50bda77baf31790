package main

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Each request waits for -distance. TCP's window is still that of loopback.
type distantConnection struct{ net.Conn }

func (d distantConnection) Write(bytes []byte) (int, error) {
	time.Sleep(*distance)
	return d.Conn.Write(bytes)
}

func dialDistant(ctx context.Context, network, address string) (net.Conn, error) {
	connection, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return distantConnection{connection}, nil
}

type fetchCounter struct{ atomic.Int64 }

func (f *fetchCounter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.Fetch.Int16() && err == nil {
		f.Add(1)
	}
}

func replayOptions(topics []string, responses *fetchCounter) []kgo.Opt {
	options := []kgo.Opt{kgo.ConsumeTopics(topics...), kgo.WithHooks(responses),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}
	if *distance > 0 {
		options = append(options, kgo.Dialer(dialDistant))
	}
	if *fetchBytes > 0 {
		options = append(options, kgo.FetchMaxBytes(int32(*fetchBytes)))
	}
	return options
}

// Starts producers on a topic of their own, and returns after their warm-up.
func produceBeside(admin *kadm.Client) *load {
	beside := newLoad([]string{fmt.Sprintf("%s-beside-%d", *name, os.Getpid())})
	createTopics(admin, beside.topics)
	beside.startProducers()
	time.Sleep(*warmUp)
	beside.measuring.Store(true)
	return beside
}

// Each consumer reads all records of the topics, without a consumer group. The measured time ends
// when the last consumer has them all. With -rate, producers write to another topic meanwhile.
func replayTopics(admin *kadm.Client, topics []string) {
	ends, err := admin.ListEndOffsets(context.Background(), topics...)
	check(err)
	check(ends.Error())
	var stored, firsts int64 // The first record of each partition is nearly empty.
	ends.Each(func(end kadm.ListedOffset) {
		stored += end.Offset
		firsts++
	})
	var readers sync.WaitGroup
	var first sync.Once
	figures := map[string]any{}
	var responses fetchCounter
	var beside *load
	if *rate > 0 {
		beside = produceBeside(admin)
	}
	say(map[string]any{})
	began := time.Now()
	for range *replay {
		readers.Go(func() {
			client := connect(replayOptions(topics, &responses)...)
			for read := int64(0); read < stored; {
				fetches := client.PollFetches(context.Background())
				check(fetches.Err())
				if read += int64(fetches.NumRecords()); read > 0 {
					first.Do(func() { figures["first_record_s"] = time.Since(began).Seconds() })
				}
			}
			go client.Close() // The measured time does not wait for the broker's last answer.
		})
	}
	readers.Wait()
	say(map[string]any{"seconds": time.Since(began).Seconds(),
		"records": (stored - firsts) * int64(*replay)})
	figures["responses"] = responses.Load()
	if beside != nil {
		beside.finish()
		maps.Copy(figures, beside.figures())
		deleteTopics(admin, beside.topics)
	}
	say(figures)
}
