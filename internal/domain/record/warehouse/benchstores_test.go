//go:build slow

package warehouse

import (
	"context"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"net/netip"
	"os"
	"runtime"
	"runtime/metrics"
	"slices"
	"strconv"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/record"
	"andon/internal/domain/record/recordtest"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/order"
)

var benchRecords = flag.Int("records", maxEmbedded, "records of BenchmarkStores; above a million, only ClickHouse is measured")

const (
	maxEmbedded = 1_000_000 // records that fit into a gateway's largest memory
	benchBoot   = "r-0a1b2c3d-"
	benchRuns   = 5
)

// The questions of the benchmark.
var (
	benchSearches = []struct {
		name string
		ask  order.RequestsAsk
	}{
		{"one organization's requests", order.RequestsAsk{Org: "org-77", Limit: 100, BudgetMS: 30_000}},
		{"a model's callers", order.RequestsAsk{Model: "sim-large", Limit: 1, BudgetMS: 30_000}},
	}
	benchStop = correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{Models: []string{"sim-large"}}}
)

// drawBenchCalls yields the same distinct calls each time, in batches. They come from 20,000 API keys of 10,000
// organizations with ten users for each key, at 100 a second.
func drawBenchCalls() iter.Seq[[]*record.Call] {
	const batchSize = 50_000
	return func(yield func([]*record.Call) bool) {
		random := rand.New(rand.NewPCG(1, 2))
		keys := rand.NewZipf(random, 1.1, 20, 19_999)
		for first := 0; first < *benchRecords; first += batchSize {
			batch := make([]*record.Call, min(batchSize, *benchRecords-first))
			for i := range batch {
				batch[i] = drawBenchCall(random, first+i+1, int(keys.Uint64()))
			}
			if !yield(batch) {
				return
			}
		}
	}
}

// drawBenchCall returns a served call of an API key.
func drawBenchCall(random *rand.Rand, number, key int) *record.Call {
	user := 10*key + random.IntN(10)
	model := []string{"sim-large", "sim-large", "sim-small", "sim-small", "sim-coder"}[random.IntN(5)]
	input := 10 + int64(random.ExpFloat64()*1500)
	took := time.Duration(random.ExpFloat64() * float64(4*time.Second))
	call := &record.Call{
		ID: benchBoot + strconv.FormatInt(int64(number), 36), Name: model, Status: 200,
		At: previewStart.Add(time.Duration(number)*10*time.Millisecond - took), Took: took, Added: time.Duration(random.IntN(900_000)),
		Input: input + random.Int64N(30), Output: 1 + int64(random.ExpFloat64()*300),
		ProviderID:   record.NewProviderID(fmt.Appendf(nil, "chatcmpl-%016x%08x", random.Uint64(), random.Uint32())),
		SystemPrompt: order.PromptHash(order.HashName(strconv.Itoa(key))),
		Request: correction.Request{
			Model: model, Surface: "api", Org: fmt.Sprint("org-", key/2), Key: fmt.Sprint("k-", key), Tier: []string{"free", "pro"}[key/2%2],
			Users: []string{fmt.Sprint("u-", user)}, IP: netip.AddrFrom4([4]byte{10, byte(user >> 16), byte(user >> 8), byte(user)}),
			Generates: true, InputTokens: input, OutputTokens: 1024, Messages: 1 + random.Int64N(12), Temperature: -1,
		},
	}
	if key%5 == 0 {
		call.Request.Tools = []string{"function", fmt.Sprint("tool-", key%40)}
	}
	return call
}

// storeBench prints the measurements, and checks that all stores find the same number of requests.
type storeBench struct {
	*testing.B
	found map[string]int64 // by question
}

// BenchmarkStores compares ClickHouse with the embedded store on the same records. Run it with -benchtime 1x.
func BenchmarkStores(b *testing.B) {
	bench := &storeBench{B: b, found: map[string]int64{}}
	bench.measureClickHouse()
	if *benchRecords <= maxEmbedded {
		bench.measureEmbedded()
	}
}

func (b *storeBench) failOnError(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// measure prints the median time of a question, and the most heap that this process had meanwhile, garbage included.
func (b *storeBench) measure(store, question string, count func() int64) {
	runtime.GC()
	runtime.GC() // The second collection empties the pools.
	ctx, stop := context.WithCancel(b.Context())
	peak := make(chan uint64, 1)
	go func() { peak <- watchHeap(ctx) }()
	var times []time.Duration
	var found int64
	for range benchRuns {
		start := time.Now()
		found = count()
		times = append(times, time.Since(start))
	}
	stop()
	slices.Sort(times)
	fmt.Printf("%-18s %-32s %6d ms %5d MiB heap %9d requests\n", store, question, times[benchRuns/2].Milliseconds(), <-peak>>20, found)
	if earlier, ok := b.found[question]; found == 0 || ok && earlier != found {
		b.Errorf("%s: %s found %d requests, and the store before it %d", question, store, found, earlier)
	}
	b.found[question] = found
}

// watchHeap returns the largest size of the heap until ctx ends.
func watchHeap(ctx context.Context) (peak uint64) {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	for ctx.Err() == nil {
		metrics.Read(sample)
		peak = max(peak, sample[0].Value.Uint64())
		time.Sleep(2 * time.Millisecond)
	}
	return peak
}

func (b *storeBench) measureSearches(name string, store record.Store) {
	for _, search := range benchSearches {
		b.measure(name, search.name, func() int64 {
			answer, err := store.Search(b.Context(), &search.ask)
			b.failOnError(err)
			if answer.Unread {
				b.Errorf("%s ran out of time", name)
			}
			return answer.Total
		})
	}
}

// measureClickHouse runs while this process holds no records, so that its heap is what a control plane needs.
func (b *storeBench) measureClickHouse() {
	db := clickhousetest.New(b)
	w := New(db.Client)
	b.failOnError(w.Migrate(b.Context()))
	for calls := range drawBenchCalls() {
		b.failOnError(w.Insert(b.Context(), recordtest.Record(calls, benchBoot).ListRows("gw-1")))
	}
	clickhousetest.Exec(b, db.Client, "OPTIMIZE TABLE requests FINAL")
	size := clickhouse.Query{SQL: "SELECT sum(bytes_on_disk) / sum(rows) FROM system.parts WHERE active AND database = currentDatabase() AND table = 'requests'"}
	b.failOnError(db.Client.Select(b.Context(), size, func(row *clickhouse.Row) error {
		fmt.Printf("\n%-18s %.0f bytes for each of %d records\n", "ClickHouse", row.Float64(), *benchRecords)
		return nil
	}))
	cutoffs := map[string]time.Time{"gw-1": previewStart.AddDate(1, 0, 0)}
	b.measureSearches("ClickHouse", w.NewReader(View{Cutoffs: cutoffs, Pseudonyms: recordtest.Pseudonyms, Tariff: recordtest.FindTariff}))
	count := func(c correction.Correction, records int) int64 {
		preview, err := record.NewRowPreview(newPreviewQuestion(c))
		b.failOnError(err)
		_, err = w.FillPreview(b.Context(), preview, PreviewRange{Cutoffs: cutoffs, MaxRecords: records})
		b.failOnError(err)
		return preview.Finish()[0].Requests
	}
	b.measure("ClickHouse", "a stop's preview", func() int64 { return count(benchStop, *benchRecords) })
	b.measure("ClickHouse", "a limit's replay (65,536)", func() int64 { return count(limitOfAll, 1<<16) })
}

// measureEmbedded measures a gateway with the default memory, and one whose memory holds all records.
func (b *storeBench) measureEmbedded() {
	config := record.Config{Dir: b.TempDir(), Disk: 1 << 30, Boot: benchBoot, Tariff: recordtest.FindTariff, Now: func() time.Time { return previewStart }}
	b.writeRecordFiles(config)
	b.measureSearches("embedded, files", record.New(config, recordtest.Pseudonyms))
	count := func(r *record.Recorder) int64 {
		preview, err := r.Preview(benchStop, nil, correction.At(previewStart))
		b.failOnError(err)
		return preview.Requests
	}
	// A preview reads no files, so this one includes loading them.
	config.Requests = record.MaxRequests
	config.Dir = b.TempDir() // Records that have left memory never return to it.
	b.writeRecordFiles(config)
	b.measure("embedded, files", "a stop's preview", func() int64 { return count(record.New(config, recordtest.Pseudonyms)) })
	inMemory := record.New(config, recordtest.Pseudonyms)
	b.measureSearches("embedded, memory", inMemory)
	b.measure("embedded, memory", "a stop's preview", func() int64 { return count(inMemory) })
}

// writeRecordFiles records the calls as a gateway does, and prints the size of its files.
func (b *storeBench) writeRecordFiles(config record.Config) {
	r := record.New(config, recordtest.Pseudonyms)
	for calls := range drawBenchCalls() {
		for some := range slices.Chunk(calls, 4096) {
			for _, call := range some {
				r.Add(call)
			}
			r.Request("") // Any question empties the queue.
		}
	}
	ended, end := context.WithCancel(b.Context())
	end()
	r.Run(ended)
	files, err := os.ReadDir(config.Dir)
	b.failOnError(err)
	var size int64
	for _, file := range files {
		info, err := file.Info()
		b.failOnError(err)
		size += info.Size()
	}
	fmt.Printf("%-18s %d bytes for each record\n", "embedded, files", size/int64(*benchRecords))
}
