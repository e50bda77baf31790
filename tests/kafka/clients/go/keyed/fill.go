package main

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	fillRequestBytes = 1 << 20
	// These are positions in a record batch. Each field covers the bytes after it.
	lengthAt, crcAt = 8, 17
)

// Returns an uncompressed record batch with -batch records.
func fixedBatch() []byte {
	now := time.Now().UnixMilli()
	head := kmsg.RecordBatch{Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1,
		ProducerEpoch: -1, FirstSequence: -1, NumRecords: int32(*batch), LastOffsetDelta: int32(*batch - 1)}
	noise := make([]byte, *size+8)
	for number := range int32(*batch) {
		rand.Read(noise)
		record := kmsg.Record{OffsetDelta: number, Key: noise[*size:], Value: noise[:*size]}
		record.Length = int32(len(record.AppendTo(nil)) - 1) // The length 0 has taken one byte.
		head.Records = record.AppendTo(head.Records)
	}
	bytes := head.AppendTo(nil)
	binary.BigEndian.PutUint32(bytes[lengthAt:], uint32(len(bytes[lengthAt+4:])))
	binary.BigEndian.PutUint32(bytes[crcAt:],
		crc32.Checksum(bytes[crcAt+4:], crc32.MakeTable(crc32.Castagnoli)))
	return bytes
}

// Writes -fill records, rounded up to whole batches, to the partitions of a single node in turns.
// The batches of a client's producer would grow with the broker's latency.
func fillWithFixedBatches(topic string, id [16]byte) {
	records := fixedBatch()
	batches := (*fill + *batch - 1) / *batch
	inRequest := min(*partitions, max(fillRequestBytes/len(records), 1))
	var taken atomic.Int64
	take := func() int { return int(taken.Add(int64(inRequest))) - inRequest }
	var writers sync.WaitGroup
	for range *producers {
		writers.Go(func() {
			client := connect()
			defer client.Close()
			for first := take(); first < batches; first = take() {
				data := kmsg.ProduceRequestTopic{Topic: topic, TopicID: id}
				for number := first; number < min(first+inRequest, batches); number++ {
					data.Partitions = append(data.Partitions, kmsg.ProduceRequestTopicPartition{
						Partition: int32(number % *partitions), Records: records})
				}
				request := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 120_000,
					Topics: []kmsg.ProduceRequestTopic{data}}
				response, err := request.RequestWith(context.Background(), client.SeedBrokers()[0])
				check(err)
				for _, partition := range response.Topics[0].Partitions {
					check(kerr.ErrorForCode(partition.ErrorCode))
				}
			}
		})
	}
	writers.Wait()
}
