package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"

	"andon/internal/wire"
	"andon/order"
)

// Row is one record outside a Recorder. It has everything that a gateway's files have, and refers to no segment.
type Row struct {
	Gateway string
	Boot    string // beginning of the request's ID
	Number  uint64 // the rest of that ID; 0: the first release has recorded it
	Ended   int64  // Unix ns
	Took    uint32 // in 100 µs
	Added   uint16 // latency in 10 µs
	Status  uint16
	Outcome Outcome
	Profile string // packed: what the request has in common with others

	// What the caller asked for, in the units of row.
	EstimatedInput, MaxOutput, Reasoning uint32
	Messages, Temperature                uint16
	Choices                              uint8
	Country                              string

	// What the response had.
	Input, Output, Cached, CacheWrite uint32
	ToolCalls                         uint16
	NamedVersion                      string // the model that the response named
	Tools                             string // packed: the activity without its session
	Billing                           string // packed

	// What leads to an end user. An erasure clears these fields, and some bits of Flags.
	Users      []uint64 // all pseudonyms
	Names      uint8    // how Users is divided
	Flags      uint8
	Address    string // the 4 or 16 bytes of its pseudonym, or none
	Trace      string // 16 bytes, or none
	Prompt     order.PromptHash
	ResponseID string
	Session    string
}

// FlagsKeptByErasure are the bits of Row.Flags that say nothing about users or their addresses.
const FlagsKeptByErasure uint8 = flagContinues | flagUnused

// Began returns when the request began, in Unix ns.
func (r *Row) Began() int64 { return r.Ended - int64(r.Took)*int64(tick) }

// EraseRows erases users from the rows of the requests that had begun by the time of their erasure.
func EraseRows(rows []Row, erased order.ErasedUsers) {
	if len(erased) == 0 {
		return
	}
	var reader RowReader
	for i := range rows {
		row := &rows[i]
		var org string
		if p, err := reader.findProfile(row.Profile); err == nil { // A row with an invalid profile is never stored.
			org = p.req.Org
		}
		began := time.Unix(0, row.Began())
		if slices.ContainsFunc(row.Users, func(user uint64) bool { return !began.After(erased.FindLast(org, user)) }) {
			row.EraseUsers()
		}
	}
}

// EraseUsers removes what Recorder.Erase removes.
func (r *Row) EraseUsers() {
	r.Users = nil
	r.Names = 0
	r.Flags &= FlagsKeptByErasure
	r.Address = ""
	r.Trace = ""
	r.Prompt = 0
	r.ResponseID = ""
	r.Session = ""
}

// exportRow returns a copy of one of the segment's rows.
func (s *segment) exportRow(x *row, gateway string) Row {
	input, output, cached := x.used()
	responseID, version := wire.SplitResponseID(s.providerID(x))
	activity := billingReader{s.activity(x)}
	session := activity.readText()
	if string(activity.rest) == "\x00" { // Empty flags would show that an erased row once had a session.
		activity.rest = nil
	}
	out := Row{
		Gateway: gateway, Boot: s.boot, Number: x.call >> 16, Ended: x.end(), Took: x.took, Added: x.added,
		Status: uint16(x.call), Outcome: x.outcome, Profile: s.profiles[x.profile].key,
		EstimatedInput: x.in, MaxOutput: x.asked, Reasoning: x.reasoning,
		Messages: x.messages, Temperature: x.temperature, Choices: x.choices,
		Input: uint32(input), Output: uint32(output), Cached: uint32(cached), CacheWrite: x.cacheWrite,
		ToolCalls: x.calls, NamedVersion: string(version), Tools: string(activity.rest), Billing: string(s.billing(x)),
		Users: slices.Concat(x.written(), x.otherNames()), Names: x.names, Flags: x.flags,
		Address: string(x.addr().AsSlice()), Prompt: x.prompt, ResponseID: string(responseID), Session: session,
	}
	if x.country[0] != 0 {
		out.Country = string(x.country[:])
	}
	if x.trace != [16]byte{} {
		out.Trace = string(x.trace[:])
	}
	return out
}

// ListRows returns the records in memory, oldest first, under a gateway's name.
func (r *Recorder) ListRows(gateway string) (rows []Row) {
	if r == nil {
		return nil
	}
	for _, s := range r.view() {
		for i := range s.rows {
			rows = append(rows, s.exportRow(&s.rows[i], gateway))
		}
	}
	return rows
}

// maxReadProfiles limits the profiles that a RowReader remembers.
const maxReadProfiles = 1 << 12

var errRow = errors.New("a stored request has invalid values")

// RowReader unpacks rows in bounded memory. The zero value is ready. It is not safe for concurrent use.
type RowReader struct {
	profiles     map[string]*profile
	single       segment // has the row that unpack has read last
	id, activity []byte  // memory for packing
}

// findProfile unpacks a profile, unless it has done so recently.
func (r *RowReader) findProfile(key string) (*profile, error) {
	if p := r.profiles[key]; p != nil {
		return p, nil
	}
	p, err := readProfile(key)
	if err != nil {
		return nil, err
	}
	if r.profiles == nil || len(r.profiles) >= maxReadProfiles {
		r.profiles = map[string]*profile{}
	}
	r.profiles[p.key] = p
	return p, nil
}

// appendRow is the inverse of exportRow. Rows share a profile's position only if the segment has places.
func (r *RowReader) appendRow(s *segment, from *Row) error {
	p, err := r.findProfile(from.Profile)
	if err != nil {
		return err
	}
	x := row{
		at: from.Began(), took: from.Took, added: from.Added,
		call: from.Number<<16 | uint64(from.Status), outcome: from.Outcome,
		in: from.EstimatedInput, asked: from.MaxOutput, reasoning: from.Reasoning,
		messages: from.Messages, temperature: from.Temperature, choices: from.Choices,
		usedIn: from.Input, usedOut: from.Output, cached: from.Cached, cacheWrite: from.CacheWrite, calls: from.ToolCalls,
		names: from.Names, flags: from.Flags, prompt: from.Prompt,
	}
	copy(x.users[:], from.Users)
	copy(x.ip[:], from.Address)
	copy(x.trace[:], from.Trace)
	copy(x.country[:], from.Country)
	r.packTexts(from)
	if !x.sound(1) || len(r.id) > math.MaxUint16 {
		return errRow
	}
	position, isKnown := s.places[p]
	if !isKnown {
		position = uint32(len(s.profiles))
		s.profiles = append(s.profiles, p)
		if s.places != nil {
			s.places[p] = position
		}
	}
	x.profile = position
	s.setTexts(&x, r.id, r.activity, []byte(from.Billing))
	s.rows = append(s.rows, x)
	return nil
}

// packTexts sets id and activity to those of a row, as a segment stores them.
func (r *RowReader) packTexts(from *Row) {
	r.id = append(r.id[:0], from.ResponseID...)
	if from.NamedVersion != "" {
		r.id = append(r.id, 0)
		r.id = append(r.id, from.NamedVersion...)
	}
	r.activity = binary.AppendUvarint(r.activity[:0], uint64(len(from.Session)))
	r.activity = append(r.activity, from.Session...)
	r.activity = append(r.activity, from.Tools...)
	if len(bytes.TrimLeft(r.activity, "\x00")) == 0 { // It has no session, no flag and no tool.
		r.activity = r.activity[:0]
	}
}

// unpack returns a row as a search finds it. The result is valid until the next use of the reader.
func (r *RowReader) unpack(from *Row) (*profile, found, error) {
	s := &r.single
	*s = segment{rows: s.rows[:0], profiles: s.profiles[:0], ids: s.ids[:0], boot: from.Boot, gateway: from.Gateway}
	err := r.appendRow(s, from)
	if err != nil {
		return nil, found{}, err
	}
	return s.profiles[0], found{from.Ended, s, &s.rows[0]}, nil
}
