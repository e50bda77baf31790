// The program gives `./dev bench --only remote` a distant store, and the speed of that store
// without a broker. A transfer prints its bytes and seconds as JSON.
//
//	barestore delay LISTEN SERVER DURATION        relays HTTP, and delays each request
//	barestore download BUCKET_URL KEY:BYTES...    reads the objects in ranges
//	barestore upload FOLDER_URL FILE...           stores the files with their MD5
//
// Transfers take their credentials from AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION.
package main

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"kafkaclients/story"
)

const (
	together   = 4 // So many requests are under way.
	rangeBytes = 4 << 20
)

var transport = &http.Transport{MaxIdleConnsPerHost: together, DisableCompression: true}

// A transfer may use the buffer, which has rangeBytes. It returns the bytes that it has moved.
type transfer func(buffer []byte) int64

// Signs with version 4. The path must need no escapes, and there must be no query.
func sign(request *http.Request) {
	const names, payload = "host;x-amz-content-sha256;x-amz-date", "UNSIGNED-PAYLOAD"
	now := time.Now().UTC().Format("20060102T150405Z")
	scope := now[:8] + "/" + os.Getenv("AWS_REGION") + "/s3/aws4_request"
	canonical := sha256.Sum256(fmt.Appendf(nil,
		"%s\n%s\n\nhost:%s\nx-amz-content-sha256:%s\nx-amz-date:%s\n\n%s\n%s",
		request.Method, request.URL.Path, request.URL.Host, payload, now, names, payload))
	key := []byte("AWS4" + os.Getenv("AWS_SECRET_ACCESS_KEY"))
	for _, text := range append(strings.Split(scope, "/"),
		fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, canonical)) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	request.Header.Set("X-Amz-Date", now)
	request.Header.Set("X-Amz-Content-Sha256", payload)
	request.Header.Set("Authorization", fmt.Sprintf(
		"AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x",
		os.Getenv("AWS_ACCESS_KEY_ID"), scope, names, key))
}

// Fails unless the answer has the status, and a body that fills `into`.
func ask(request *http.Request, status int, into []byte) {
	sign(request)
	answer, err := transport.RoundTrip(request)
	story.Must(err)
	defer answer.Body.Close()
	if answer.StatusCode != status {
		text, _ := io.ReadAll(io.LimitReader(answer.Body, 1000))
		log.Fatalf("%s %s: %s %s", request.Method, request.URL, answer.Status, text)
	}
	_, err = io.ReadFull(answer.Body, into)
	story.Must(err)
}

func downloads(bucket string, objects []string) (transfers []transfer) {
	for _, object := range objects {
		key, text, _ := strings.Cut(object, ":")
		size, err := strconv.ParseInt(text, 10, 64)
		story.Must(err)
		for first := int64(0); first < size; first += rangeBytes {
			transfers = append(transfers, func(buffer []byte) int64 {
				length := min(rangeBytes, size-first)
				request, err := http.NewRequest("GET", bucket+"/"+key, nil)
				story.Must(err)
				request.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", first, first+length-1))
				ask(request, http.StatusPartialContent, buffer[:length])
				return length
			})
		}
	}
	return transfers
}

// The kernel sends each file from its page cache, which the read for the MD5 has filled.
func uploads(folder string, paths []string) (transfers []transfer) {
	for _, path := range paths {
		transfers = append(transfers, func(buffer []byte) int64 {
			file, err := os.Open(path)
			story.Must(err)
			sum := md5.New()
			size, err := io.CopyBuffer(sum, struct{ io.Reader }{file}, buffer)
			story.Must(err)
			_, err = file.Seek(0, io.SeekStart)
			story.Must(err)
			request, err := http.NewRequest("PUT", folder+"/"+filepath.Base(path), file)
			story.Must(err)
			request.ContentLength = size
			request.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum.Sum(nil)))
			ask(request, http.StatusOK, nil)
			return size
		})
	}
	return transfers
}

func measure(transfers []transfer) {
	var next, moved atomic.Int64
	var workers sync.WaitGroup
	began := time.Now()
	for range together {
		workers.Go(func() {
			buffer := make([]byte, rangeBytes)
			for at := next.Add(1); at <= int64(len(transfers)); at = next.Add(1) {
				moved.Add(transfers[at-1](buffer))
			}
		})
	}
	workers.Wait()
	fmt.Printf("{\"bytes\": %d, \"seconds\": %f}\n", moved.Load(), time.Since(began).Seconds())
}

func main() {
	switch words := os.Args[1:]; {
	case len(words) == 4 && words[0] == "delay":
		delay, err := time.ParseDuration(words[3])
		story.Must(err)
		relay(words[1], words[2], delay)
	case len(words) > 2 && words[0] == "download":
		measure(downloads(words[1], words[2:]))
	case len(words) > 2 && words[0] == "upload":
		measure(uploads(words[1], words[2:]))
	default:
		log.Fatal("the first argument is delay, download or upload: see main.go")
	}
}
