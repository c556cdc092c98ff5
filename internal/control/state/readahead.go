package state

import (
	"context"

	"andon/ledger"
)

// readAhead hands over a batch as soon as it reaches one of these limits.
const (
	readAheadBatch = 128       // entries
	readAheadBytes = 256 << 10 // of their bodies
)

// decodedEntry is an entry whose body may have been decoded in advance.
type decodedEntry struct {
	ledger.Entry
	body any // a pointer to the Body of its Event; nil: the fold decodes it
}

// decodeEntry leaves errors and panics to the fold, which meets them again and reports them.
func decodeEntry(e ledger.Entry) (decoded decodedEntry) {
	decoded.Entry = e
	defer func() { _ = recover() }()
	if d := events[e.Type]; d != nil {
		decoded.body = d.decode(e)
	}
	return decoded
}

// readAhead is ledger.Log.Read for folds. In a long range, another core checks and decodes the next entries while
// fold runs.
func readAhead(ctx context.Context, log ledger.Log, from, to uint64, fold func(decodedEntry) error) error {
	if to <= from+readAheadBatch {
		return log.Read(ctx, from, to, func(e ledger.Entry) error { return fold(decodedEntry{Entry: e}) })
	}
	ctx, cancel := context.WithCancel(ctx)
	batches := make(chan []decodedEntry, 8)
	var readErr error
	go func() {
		defer close(batches)
		readErr = sendBatches(ctx, log, from, to, batches)
	}()
	defer func() {
		cancel()
		for range batches { // until the goroutine has ended
		}
	}()
	for batch := range batches {
		for _, e := range batch {
			if err := fold(e); err != nil {
				return err
			}
		}
	}
	return readErr
}

// sendBatches sends all entries that it can read, also those before an error.
func sendBatches(ctx context.Context, log ledger.Log, from, to uint64, batches chan<- []decodedEntry) error {
	batch := make([]decodedEntry, 0, readAheadBatch)
	batchBytes := 0
	err := log.Read(ctx, from, to, func(e ledger.Entry) error {
		batch = append(batch, decodeEntry(e))
		batchBytes += len(e.Body)
		if len(batch) < readAheadBatch && batchBytes < readAheadBytes {
			return nil
		}
		batches <- batch
		batch = make([]decodedEntry, 0, readAheadBatch)
		batchBytes = 0
		return ctx.Err()
	})
	batches <- batch
	return err
}
