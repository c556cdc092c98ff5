package campaigns

import (
	"errors"
	"strconv"
	"time"

	"andon/internal/lib/store"
)

// Folder holds the counter's files in the control plane's store.
const Folder = "campaigns"

const (
	summaryFile = "summary.json"

	// saveInterval is the least time between two writes of a shard. Gateways repeat what a crash loses.
	saveInterval = 10 * minute
)

// summary is the content of summaryFile. Count only reads it.
type summary struct {
	Began    int64            `json:"began"`    // The register has all callers since this time.
	Reported map[uint32]int64 `json:"reported"` // It says when each campaign was reported. See shortenHash and hashRequest.

	isChanged bool
}

// nameShardFile returns the name of a shard's file.
func nameShardFile(index int) string { return "callers-" + strconv.Itoa(index) }

// Load reads the files, unless it has done so. It fails only while the store cannot be reached. If a file is damaged,
// the register counts as begun now.
func (c *Counter) Load(at time.Time) error {
	if c.isLoaded {
		return nil
	}
	now := at.UnixMilli()
	var stored summary
	err := store.ReadJSON(c.files, summaryFile, &stored)
	if store.IsUnavailable(err) {
		return err
	}
	isRestart := err == nil && stored.Reported != nil
	if !isRestart {
		stored = summary{Began: now, Reported: map[uint32]int64{}, isChanged: true}
	}
	var callers register
	for i := range callers {
		data, err := c.files.Read(nameShardFile(i))
		if store.IsUnavailable(err) {
			return err
		}
		isDamaged := errors.Is(err, store.ErrDamaged) || len(data)%callerBytes != 0
		if isDamaged {
			stored.Began = now
			stored.isChanged = true
		}
		// The shards start at different points of the interval, so that their writes are spread out.
		callers[i] = shard{callers: decodeCallers(data), isChanged: isDamaged, savedAt: now - int64(i)*saveInterval/shardCount}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.summary = stored
	c.callers = callers
	c.callers.eraseUsers(c.erased)
	c.isLoaded = true
	if isRestart {
		c.quietUntil = now + restartDelay
	}
	return nil
}

// Save writes the files that are due. With isFinal, it writes all that have changed.
func (c *Counter) Save(at time.Time, isFinal bool) error {
	if c.summary.isChanged {
		if err := store.WriteJSON(c.files, summaryFile, &c.summary); err != nil {
			return err
		}
		c.summary.isChanged = false
	}
	for i := range shardCount {
		if err := c.saveShard(i, at.UnixMilli(), isFinal); err != nil {
			return err
		}
	}
	return nil
}

// saveShard writes a shard if it is due. Count does not wait for the store.
func (c *Counter) saveShard(index int, now int64, isFinal bool) error {
	c.mu.Lock()
	sh := &c.callers[index]
	isDue := isFinal || sh.isUrgent || now-sh.savedAt >= saveInterval || now < sh.savedAt
	if !sh.isChanged || !isDue {
		c.mu.Unlock()
		return nil
	}
	data := encodeCallers(sh.callers)
	sh.isChanged = false
	c.mu.Unlock()

	err := c.files.Write(nameShardFile(index), data)

	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		sh.isChanged = true
		return err
	}
	sh.isUrgent = false
	sh.savedAt = now
	return nil
}
