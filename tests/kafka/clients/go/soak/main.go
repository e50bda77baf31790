// Command soak runs the clients of tests/soak that use franz-go. It reads and writes the same lines
// as worker.py there.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kafkaclients/story"
)

// A client is a Client of plan.py.
type client struct {
	Name, Role, User, Password, Group, How, Rack string
	Topics                                       map[string]int32
	Rate                                         float64
}

// The times are those of plan.py, in seconds.
type times struct {
	Start, Session, Life, Rest, Poll, Answer float64
	FetchWait                                float64 `json:"fetch_wait"`
}

// A worker has what the clients of this process share.
type worker struct {
	Servers, CA string
	RecordBytes int `json:"record_bytes"`
	Number      int // Part of each record id, so that a replacement repeats none.
	Partitions  int
	Times       times
	Clients     []client

	reporter
	roots         *x509.CertPool
	stopProducing chan struct{}
}

func seconds(count float64) time.Duration {
	return time.Duration(count * float64(time.Second))
}

func (w *worker) connect(c client, more ...kgo.Opt) *kgo.Client {
	made, err := kgo.NewClient(append(more,
		kgo.SeedBrokers(strings.Split(w.Servers, ",")...), kgo.ClientID(c.Name), kgo.Rack(c.Rack),
		kgo.DialTLSConfig(&tls.Config{RootCAs: w.roots}),
		kgo.SASL(scram.Auth{User: c.User, Pass: c.Password}.AsSha256Mechanism()),
		kgo.MetadataMinAge(time.Second),
		kgo.RetryBackoffFn(func(tries int) time.Duration {
			return min(time.Duration(tries)*250*time.Millisecond, time.Second)
		}))...)
	story.Must(err)
	return made
}

func main() {
	input := bufio.NewReader(os.Stdin)
	line, err := input.ReadBytes('\n')
	story.Must(err)
	w := &worker{roots: x509.NewCertPool(), stopProducing: make(chan struct{})}
	story.Must(json.Unmarshal(line, w))
	pem, err := os.ReadFile(w.CA)
	story.Must(err)
	w.roots.AppendCertsFromPEM(pem)

	defer w.finish()
	go func() {
		for range time.Tick(200 * time.Millisecond) {
			w.flush()
		}
	}()
	var producers sync.WaitGroup
	for _, c := range w.Clients {
		switch {
		case c.Role == "produce":
			producers.Go(func() { w.produce(c) })
		case c.Role == "poll":
			go w.poll(c)
		case c.How == "assign":
			go w.consumeAssigned(c)
		default:
			go w.consumeInGroup(c)
		}
		time.Sleep(seconds(w.Times.Start))
	}
	if _, err := input.ReadBytes('\n'); err != nil {
		return
	}
	close(w.stopProducing)
	go func() {
		producers.Wait()
		w.add("produced")
	}()
	_, _ = io.Copy(io.Discard, input)
}
