package order

import "time"

// SubjectRecords is the subject on which the control plane fetches one gateway's request records for ClickHouse:
// control → Named(SubjectRecords, gateway), request [RecordsAsk] → [RecordBatch].
const SubjectRecords = "andon.records"

// MaxRecordBatch limits RecordsAsk.MaxBytes. It is small, because heartbeats share a connection with the records.
const MaxRecordBatch = 256 << 10

// RecordsAsk asks a gateway for the records that ClickHouse does not have yet.
type RecordsAsk struct {
	// Places says where to continue, by RecordBatch.Store. A gateway whose store is missing starts with its oldest record.
	Places map[string]RecordPlace `json:"places"`

	MaxBytes int    `json:"max_bytes"`          // The batch ends with the record that reaches this size, once unpacked.
	Finished string `json:"finished,omitempty"` // the boot ID of a process whose last batch has been stored
}

// RecordPlace is a position between two of a gateway's records. The zero value is the beginning.
type RecordPlace struct {
	Segment uint64 `json:"segment"`
	Row     int    `json:"row"`          // how many of the segment's records come before it
	Boot    string `json:"boot"`         // of the segment, because a number is used again if its file was lost
	IsEnd   bool   `json:"end,omitzero"` // The segment has no further record, and will get none.
}

// RecordBatch holds consecutive records of one segment. It may hold none.
type RecordBatch struct {
	Gateway string `json:"gateway"`
	Boot    string `json:"boot"`  // of the process that answers
	Store   string `json:"store"` // Knows.RecordStore, or Boot if the gateway has no disk

	File []byte      `json:"file,omitempty"` // the records, in the format of the gateway's files
	Next RecordPlace `json:"next"`

	Through time.Time    `json:"through"`          // The records after Next ended at about this time or later.
	Waiting int64        `json:"waiting"`          // how many records come after Next
	IsLast  bool         `json:"last,omitzero"`    // The process is shutting down, and has no further record.
	Losses  []RecordLoss `json:"losses,omitempty"` // up to Through; they may have been reported before
}

// RecordLoss is a period of which some records cannot be delivered.
type RecordLoss struct {
	Cause LossCause `json:"cause"`
	Since time.Time `json:"since,omitzero"` // zero: since the previous batch
	Until time.Time `json:"until"`
}

// LossCause says why records cannot be delivered.
type LossCause string

// The causes of a RecordLoss.
const (
	LossEarlier  LossCause = "earlier"  // They were deleted before the gateway's first delivery.
	LossDeleted  LossCause = "deleted"  // They were deleted while they waited.
	LossDamaged  LossCause = "damaged"  // Their file cannot be read.
	LossCrash    LossCause = "crash"    // The process ended before it could write them.
	LossOverflow LossCause = "overflow" // Requests ended faster than the gateway could record them.
)
