// franz-go and segmentio/kafka-go play their roles of mirror_clients.py.
//
//	move LIBRARY ROLE SERVERS TOPIC NAME RATE
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"kafkaclients/story"
)

type job struct {
	running     context.Context // The context ends with the input.
	servers     []string
	topic, name string
	pause       time.Duration
}

func (j job) eachValue(send func(value []byte)) {
	for number := 0; j.running.Err() == nil; number++ {
		send(fmt.Appendf(nil, "%s-%d", j.name, number))
		time.Sleep(j.pause)
	}
}

func writeWithFranz(j job) {
	client, err := kgo.NewClient(kgo.SeedBrokers(j.servers...))
	story.Must(err)
	j.eachValue(func(value []byte) {
		client.Produce(context.Background(), &kgo.Record{Topic: j.topic, Key: value, Value: value},
			func(_ *kgo.Record, err error) {
				story.Must(err)
				fmt.Println(string(value))
			})
	})
	story.Must(client.Flush(context.Background()))
}

func readWithFranz(j job) {
	client, err := kgo.NewClient(kgo.SeedBrokers(j.servers...), kgo.ConsumeTopics(j.topic),
		kgo.ConsumerGroup(j.name))
	story.Must(err)
	for j.running.Err() == nil {
		fetches := client.PollFetches(j.running)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		fetches.EachRecord(func(record *kgo.Record) { fmt.Println(string(record.Value)) })
	}
	story.Must(client.CommitUncommittedOffsets(context.Background()))
	client.Close()
}

// Each call of kafka-go waits for its acknowledgements, so it takes all values that are due.
// kafka-go gives a batch up after ten attempts, so the application sends it again.
func writeWithKafkaGo(j job) {
	writer := &kafka.Writer{Addr: kafka.TCP(j.servers...), Topic: j.topic,
		BatchTimeout: time.Millisecond, RequiredAcks: kafka.RequireAll}
	due := make(chan []byte, 100)
	go func() {
		defer close(due)
		j.eachValue(func(value []byte) { due <- value })
	}()
	for first := range due {
		messages := []kafka.Message{{Value: first}}
		for waiting := len(due); waiting > 0; waiting-- {
			messages = append(messages, kafka.Message{Value: <-due})
		}
		send := func() error { return writer.WriteMessages(context.Background(), messages...) }
		for err := send(); err != nil; err = send() {
			log.Print(err)
			time.Sleep(100 * time.Millisecond)
		}
		for _, each := range messages {
			fmt.Println(string(each.Value))
		}
	}
	story.Must(writer.Close())
}

func readWithKafkaGo(j job) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: j.servers, Topic: j.topic, GroupID: j.name,
		MaxWait: 500 * time.Millisecond, CommitInterval: time.Second})
	for j.running.Err() == nil {
		message, err := reader.FetchMessage(j.running)
		if err == nil {
			fmt.Println(string(message.Value))
			err = reader.CommitMessages(context.Background(), message)
		}
		if err != nil {
			log.Print(err) // The reader reports failed attempts to connect, and keeps trying.
		}
	}
	story.Must(reader.Close())
}

func main() {
	running, end := context.WithCancel(context.Background())
	go func() {
		defer end()
		_, err := io.Copy(io.Discard, os.Stdin)
		story.Must(err)
	}()
	rate, err := strconv.Atoi(os.Args[6])
	story.Must(err)
	roles := map[string]func(job){"franz-go write": writeWithFranz, "franz-go read": readWithFranz,
		"kafka-go write": writeWithKafkaGo, "kafka-go read": readWithKafkaGo}
	roles[os.Args[1]+" "+os.Args[2]](job{running, strings.Split(os.Args[3], ","), os.Args[4],
		os.Args[5], time.Second / time.Duration(rate)})
}
