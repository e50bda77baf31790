// sarama, segmentio/kafka-go and franz-go play their roles of client_scene.py.
//
//	scene LIBRARY ROLE SERVERS TOPIC
package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"kafkaclients/story"
)

const fetchBytes = 10_000_000

func send(producer sarama.SyncProducer, topic, line string) error {
	var first, count int
	if _, err := fmt.Sscanf(line, "send %d %d", &first, &count); err != nil {
		return err
	}
	var messages []*sarama.ProducerMessage
	for number := first; number < first+count; number++ {
		messages = append(messages, &sarama.ProducerMessage{Topic: topic,
			Key:   sarama.StringEncoder(fmt.Sprintf("key-%d", number%997)),
			Value: sarama.StringEncoder(fmt.Sprintf("%-1000d", number))})
	}
	return producer.SendMessages(messages)
}

func writeWithSarama(servers []string, topic string) {
	with := sarama.NewConfig()
	with.Producer.Return.Successes = true
	with.Producer.RequiredAcks = sarama.WaitForAll
	with.Producer.Idempotent = true
	with.Producer.Retry.Max = 100
	with.Producer.Transaction.ID = topic
	with.Producer.Transaction.Timeout = 10 * time.Minute
	with.Net.MaxOpenRequests = 1
	producer, err := sarama.NewSyncProducer(servers, with)
	story.Must(err)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch lines.Text() {
		case "begin":
			story.Must(producer.BeginTxn())
		case "commit":
			story.Must(producer.CommitTxn())
		case "abort":
			story.Must(producer.AbortTxn())
		default:
			story.Must(send(producer, topic, lines.Text()))
		}
		fmt.Println("done")
	}
}

func readWithSarama(servers []string, topic string) {
	with := sarama.NewConfig()
	with.Consumer.IsolationLevel = sarama.ReadCommitted
	with.Consumer.Fetch.Default = fetchBytes
	consumer, err := sarama.NewConsumer(servers, with)
	story.Must(err)
	partition, err := consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
	story.Must(err)
	for message := range partition.Messages() {
		fmt.Println(message.Offset, string(message.Value))
	}
}

func readWithKafkaGo(servers []string, topic string) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: servers, Topic: topic,
		MaxBytes: fetchBytes, IsolationLevel: kafka.ReadCommitted})
	for {
		message, err := reader.ReadMessage(context.Background())
		if err != nil {
			log.Print(err) // The reader reports failed attempts to connect, and keeps trying.
		} else if bytes.HasPrefix(message.Key, []byte("key-")) { // kafka-go also delivers markers.
			fmt.Println(message.Offset, string(message.Value))
		}
	}
}

func readWithFranzGo(servers []string, topic string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.ConsumeTopics(topic),
		kgo.FetchMaxPartitionBytes(fetchBytes), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	story.Must(err)
	for {
		fetches := client.PollFetches(context.Background())
		story.Must(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { fmt.Println(record.Offset, string(record.Value)) })
	}
}

func main() {
	sarama.Logger = log.Default()
	roles := map[string]func([]string, string){"sarama write": writeWithSarama,
		"sarama read": readWithSarama, "kafka-go read": readWithKafkaGo,
		"franz-go read": readWithFranzGo}
	roles[os.Args[1]+" "+os.Args[2]](strings.Split(os.Args[3], ","), os.Args[4])
}
