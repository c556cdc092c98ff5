package ledger

import (
	"bytes"
	"database/sql"
	"encoding/base64"
	"fmt"
	"slices"
)

// tally collects which personal values should exist, entry by entry.
type tally struct {
	named  map[commitment]uint64 // the entry that names it
	erased map[commitment]uint64 // the later entry that erases it
	held   int                   // number of values that exist and match
}

func newTally() tally { return tally{map[commitment]uint64{}, map[commitment]uint64{}, 0} }

// take adds the commitments that an entry names or erases. The parser has checked them.
func (t *tally) take(e *Entry) error {
	for n := range e.Personal {
		c, err := parseCommitment(n)
		if err != nil {
			return err
		}
		if by, twice := t.named[c]; twice && by != e.Seq {
			return fault(FaultPersonal, int64(e.Seq), "the entry refers to the personal data with hash %s, which already belongs to entry %d", c, by)
		}
		t.named[c] = e.Seq
	}
	for _, n := range erasedBy(e) {
		c, err := parseCommitment(n)
		if by, ok := t.named[c]; err == nil && ok && by < e.Seq {
			t.erased[c] = e.Seq
		}
	}
	return nil
}

// personal checks the stored values against the commitments in the entries. The entries must
// have been verified.
func (s *scan) personal() error {
	version, err := schemaVersion(s.ctx, s.tx)
	if err != nil {
		return err
	}
	var first *Fault
	keep := func(f *Fault) {
		if first == nil || f.Entry < first.Entry {
			first = f
		}
	}
	late, seen := 0, make(map[commitment]bool, len(s.tally.named))
	if version >= 2 {
		rows, err := s.tx.QueryContext(s.ctx, "SELECT name, seq, erased, sealed FROM personal ORDER BY id")
		if err != nil {
			return err
		}
		defer rows.Close()
		var name, sealed sql.RawBytes
		for rows.Next() {
			var seq int64
			var erased bool
			if err := rows.Scan(&name, &seq, &erased, &sealed); err != nil {
				return err
			}
			if len(name) != len(commitment{}) {
				return fault(FaultPersonal, -1, "personal data is stored under a name of %d bytes, which is not a valid hash", len(name))
			}
			c := commitment(name)
			by, ok := s.tally.named[c]
			_, gone := s.tally.erased[c]
			switch {
			case !ok:
				return fault(FaultPersonal, -1, "personal data is stored under the hash %s, which no audit log entry refers to", c)
			case int64(by) != seq:
				keep(fault(FaultPersonal, int64(by), "the entry's personal data with hash %s is stored for entry %d instead", c, seq))
			case erased && !gone:
				keep(fault(FaultPersonal, int64(by), "the personal data with hash %s was removed, but no %s entry records its erasure", c, TypeErased))
			case erased && len(bytes.Trim(sealed, "\x00")) > 0:
				keep(fault(FaultPersonal, int64(by), "the personal data with hash %s is marked as erased, but is still stored", c))
			case !erased && gone:
				late++
			case !erased:
				if err := c.check(sealed); err != nil {
					keep(fault(FaultPersonal, int64(by), "%v", err))
				}
				s.tally.held++
			}
			seen[c] = true
		}
		if err := rows.Err(); err != nil {
			return err
		}
	}
	for c, by := range s.tally.named {
		if _, gone := s.tally.erased[c]; !seen[c] && !gone {
			keep(fault(FaultPersonal, int64(by), "the personal data with hash %s is missing, but no %s entry records its erasure", c, TypeErased))
		}
	}
	if first != nil {
		return first
	}
	s.report.Personal, s.report.Erased = s.tally.held, len(s.tally.erased)
	if late > 0 {
		s.report.Notes = append(s.report.Notes, fmt.Sprintf("%d items of personal data are recorded as erased but are still stored; the control plane will erase them when it starts", late))
	}
	return nil
}

// A line of an export with a personal value. It follows the entry that names the value.
const (
	valueHead   = `{"commitment":"`
	valueMiddle = `","sealed":"`
	valueTail   = `"}`
)

// appendValue appends the line of a value, without its newline.
func appendValue(b []byte, c commitment, sealed []byte) []byte {
	b = append(append(b, valueHead...), c.String()...)
	b = base64.StdEncoding.AppendEncode(append(b, valueMiddle...), sealed)
	return append(b, valueTail...)
}

// values writes the values of an entry that are not erased.
func (s *scan) values(e *Entry, write func([]byte) error) error {
	names, err := e.names()
	if err != nil {
		return err
	}
	for _, n := range names {
		c, _ := parseCommitment(n)
		var sealed []byte
		err := s.tx.QueryRowContext(s.ctx, "SELECT sealed FROM personal WHERE name = ? AND erased = 0", c[:]).Scan(&sealed)
		if err == sql.ErrNoRows {
			continue
		}
		if err == nil {
			err = write(appendValue(nil, c, sealed))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// exportedValue checks a line with a value. last has the commitments of the previous entry
// whose values may still follow, in order. It returns those that remain.
func exportedValue(line []byte, seq int64, last []string) ([]string, error) {
	if seq < 0 {
		return nil, fault(FaultPersonal, -1, "the export has personal data before its first entry")
	}
	rest := bytes.TrimPrefix(line, []byte(valueHead))
	name, rest, ok := bytes.Cut(rest, []byte(valueMiddle))
	text, whole := bytes.CutSuffix(rest, []byte(valueTail))
	sealed, err := base64.StdEncoding.Strict().AppendDecode(nil, text)
	c, notOne := parseCommitment(string(name))
	if !ok || !whole || err != nil || notOne != nil || !bytes.Equal(appendValue(nil, c, sealed), line) {
		return nil, fault(FaultPersonal, seq, "the line of personal data after this entry is malformed")
	}
	i := slices.Index(last, c.String())
	if i < 0 {
		return nil, fault(FaultPersonal, seq, "the personal data with hash %s follows this entry, but is duplicated, out of order or not part of the entry", c)
	}
	if err := c.check(sealed); err != nil {
		return nil, fault(FaultPersonal, seq, "%v", err)
	}
	return last[i+1:], nil
}
