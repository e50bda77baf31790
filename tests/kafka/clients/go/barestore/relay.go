package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"kafkaclients/story"
)

// Prints a line when it listens. The kernel splices the bodies from one socket to the other, so the
// relay takes little CPU time from the programs that are measured.
func relay(address, server string, delay time.Duration) {
	listener, err := net.Listen("tcp", address)
	story.Must(err)
	fmt.Println("listening")
	for {
		client, err := listener.Accept()
		story.Must(err)
		go func() {
			defer client.Close()
			store, err := net.Dial("tcp", server)
			if err != nil {
				return
			}
			defer store.Close()
			go func() {
				for requests := bufio.NewReader(client); pass(requests, client, store, delay) == nil; {
				}
				store.Close()
			}()
			io.Copy(client, store)
		}()
	}
}

// Passes one request on unchanged. `buffered` reads from `client`.
func pass(buffered *bufio.Reader, client, store net.Conn, delay time.Duration) error {
	var head []byte
	for !bytes.HasSuffix(head, []byte("\r\n\r\n")) {
		line, err := buffered.ReadSlice('\n')
		if err != nil {
			return err
		}
		head = append(head, line...)
	}
	request, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(head)))
	if err != nil {
		return err
	}
	if request.ContentLength < 0 {
		return http.ErrMissingContentLength
	}
	time.Sleep(delay)
	early := min(int64(buffered.Buffered()), request.ContentLength)
	if _, err = io.Copy(store, io.MultiReader(bytes.NewReader(head), io.LimitReader(buffered, early))); err == nil {
		_, err = io.CopyN(store, client, request.ContentLength-early)
	}
	return err
}
