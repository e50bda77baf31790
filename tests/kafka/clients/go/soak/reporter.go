package main

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"kafkaclients/story"
)

// A reporter collects what clients do, and prints it as lines of JSON for ledger.py.
type reporter struct {
	printing sync.Mutex // Locked before guard.
	guard    sync.Mutex
	lists    map[string][][]any
	progress map[string]float64
}

// monotonic returns what time.monotonic() returns in Python.
func monotonic() float64 {
	var now unix.Timespec
	story.Must(unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	return float64(now.Nano()) / 1e9
}

func (r *reporter) add(kind string, entry ...any) {
	r.guard.Lock()
	defer r.guard.Unlock()
	if r.lists == nil {
		r.lists = map[string][][]any{}
	}
	r.lists[kind] = append(r.lists[kind], entry)
}

func (r *reporter) succeeded(c client) {
	r.succeededAt(c.Name, monotonic())
}

func (r *reporter) succeededAt(name string, when float64) {
	r.guard.Lock()
	defer r.guard.Unlock()
	if r.progress == nil {
		r.progress = map[string]float64{}
	}
	r.progress[name] = when
}

func (r *reporter) failed(c client, err error) {
	r.add("errors", c.Name, fmt.Sprintf("franz-go %s: %v", c.Role, err))
}

// take needs the guard.
func (r *reporter) take() map[string]any {
	report := map[string]any{}
	for kind, entries := range r.lists {
		report[kind] = entries
	}
	if r.progress != nil {
		report["progress"] = r.progress
	}
	r.lists, r.progress = nil, nil
	return report
}

func (r *reporter) flush() {
	r.printing.Lock()
	defer r.printing.Unlock()
	r.guard.Lock()
	report := r.take()
	r.guard.Unlock()
	story.Must(json.NewEncoder(os.Stdout).Encode(report))
}

// finish prints the last report. It keeps the locks, so no consumer commits an unreported record.
func (r *reporter) finish() {
	r.printing.Lock()
	r.guard.Lock()
	story.Must(json.NewEncoder(os.Stdout).Encode(r.take()))
}
