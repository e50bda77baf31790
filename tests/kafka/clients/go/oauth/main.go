// The program does with franz-go what ../../oauth/python_oauth.py describes.
//
//	oauth SERVERS CA TOKEN_URL TOPIC
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func token(context.Context) (oauth.Auth, error) {
	answer, err := http.PostForm(os.Args[3], url.Values{
		"grant_type": {"client_credentials"}, "client_id": {"shop"}, "client_secret": {"secret"}})
	must(err)
	defer answer.Body.Close()
	var body struct {
		AccessToken string `json:"access_token"`
	}
	must(json.NewDecoder(answer.Body).Decode(&body))
	return oauth.Auth{Token: body.AccessToken}, nil
}

func main() {
	topic := os.Args[4]
	authority, err := os.ReadFile(os.Args[2])
	must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.SASL(oauth.Oauth(token)),
		kgo.DialTLSConfig(&tls.Config{RootCAs: roots}), kgo.DefaultProduceTopic(topic),
		kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic))
	must(err)
	var ended atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		ended.Store(true)
	}()

	sent, read := 0, 0
	for !ended.Load() || read < sent {
		if !ended.Load() {
			record := kgo.StringRecord(strconv.Itoa(sent))
			must(client.ProduceSync(context.Background(), record).FirstErr())
			sent++
		}
		briefly, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		fetches := client.PollFetches(briefly)
		cancel()
		fetches.EachError(func(_ string, _ int32, err error) {
			if !errors.Is(err, context.DeadlineExceeded) {
				must(err)
			}
		})
		fetches.EachRecord(func(record *kgo.Record) {
			fmt.Println(string(record.Value))
			read++
		})
		time.Sleep(50 * time.Millisecond)
	}
	client.Close()
	fmt.Println(sent)
}
