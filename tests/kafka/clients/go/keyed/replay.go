package main

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Each consumer reads all records of the topics, without a consumer group. The measured time ends
// when the last consumer has them all.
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
	say(map[string]any{})
	began := time.Now()
	for range *replay {
		readers.Go(func() {
			client := connect(kgo.ConsumeTopics(topics...),
				kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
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
	say(figures)
}
