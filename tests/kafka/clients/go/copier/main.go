// Command copier is an instance of the copy job (copy_job.py) with franz-go, which speaks version 2
// of the transaction protocol.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

type settings struct {
	Name, ID, Group, Input string
	Outputs                []string
	TimeoutMs              int `json:"timeout_ms"`
	SessionMs              int `json:"session_ms"`
	OpenMs                 int `json:"open_ms"`
	MostRecords            int `json:"most_records"`
	AbortEvery             int `json:"abort_every"`
	Client                 struct {
		Servers  string `json:"bootstrap.servers"`
		CA       string `json:"ssl.ca.location"`
		User     string `json:"sasl.username"`
		Password string `json:"sasl.password"`
	}
}

func check(err error) {
	if err != nil {
		fmt.Printf("failed %q\n", err)
		os.Exit(1)
	}
}

func ms(count int) time.Duration { return time.Duration(count) * time.Millisecond }

func connect(given settings) *kgo.GroupTransactSession {
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(given.Client.Servers, ",")...),
		kgo.TransactionalID(given.ID), kgo.TransactionTimeout(ms(given.TimeoutMs)),
		kgo.ConsumerGroup(given.Group), kgo.ConsumeTopics(given.Input),
		kgo.SessionTimeout(ms(given.SessionMs)), kgo.HeartbeatInterval(ms(300)),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(ms(500)),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(ms(250)),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return ms(min(100*tries, 1000)) }),
	}
	if given.Client.User != "" {
		pem, err := os.ReadFile(given.Client.CA)
		check(err)
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(pem)
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),
			kgo.SASL(scram.Auth{User: given.Client.User, Pass: given.Client.Password}.AsSha256Mechanism()))
	}
	session, err := kgo.NewGroupTransactSession(options...)
	check(err)
	// The initialization aborts the open transaction of the previous instance.
	_, _, err = session.Client().ProducerID(context.Background())
	check(err)
	return session
}

func main() {
	input := bufio.NewReader(os.Stdin)
	line, err := input.ReadBytes('\n')
	check(err)
	var given settings
	check(json.Unmarshal(line, &given))
	go func() {
		_, _ = io.Copy(io.Discard, input)
		os.Exit(0)
	}()

	session, ctx := connect(given), context.Background()
	for number := 1; ; number++ {
		var records, copies []*kgo.Record
		for len(records) == 0 {
			records = session.PollRecords(ctx, given.MostRecords).Records()
		}
		attempt := fmt.Sprintf("%s.%d", given.Name, number)
		for _, record := range records {
			for _, topic := range given.Outputs {
				copies = append(copies, &kgo.Record{
					Topic: topic, Partition: record.Partition, Key: []byte(attempt), Value: record.Value})
			}
		}
		check(session.Begin())
		written := session.ProduceSync(ctx, copies...).FirstErr() == nil
		time.Sleep(ms(given.OpenMs))
		committed, err := session.End(ctx, kgo.TransactionEndTry(written && number%given.AbortEvery != 0))
		if err != nil {
			session.Close() // The group need not wait for this member's session to end.
		}
		check(err)
		if !committed {
			records = nil
		}
		fmt.Println("ended", attempt, len(records))
	}
}
