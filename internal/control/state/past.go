package state

import (
	"andon/correction"
	"andon/ledger"
	"andon/order"
)

// remember records what an entry has changed, after it was applied. o is its order, or nil.
func (s *State) remember(e ledger.Entry, o *order.Order) {
	s.Past.Next(e.At, s.Revision)
	if o == nil {
		return
	}
	for i := range o.Put {
		s.rememberCorrection(e, o.Put[i].ID)
	}
	for _, id := range o.Drop {
		s.rememberCorrection(e, id)
	}
	for i := range o.PutKeys {
		s.Past.SetKey(o.PutKeys[i].ID, true)
	}
	for _, id := range o.DropKeys {
		s.Past.SetKey(id, false)
	}
	for _, l := range o.PutLists {
		s.Past.SetList(l.Name, l.Digest)
		s.noteListChange(e, l.Name)
	}
	for _, name := range o.DropLists {
		s.Past.SetList(name, order.Hash{})
	}
}

// rememberCorrection takes the correction from the state, since orders leave out some of its fields.
func (s *State) rememberCorrection(e ledger.Entry, id string) {
	var c *correction.Correction
	if r := s.Correction(id); r != nil && !r.EndRecorded() {
		c = new(r.Correction)
	}
	s.noteCorrectionChange(e, s.Past.CorrectionAt(id, e.Seq), c)
	s.Past.SetCorrection(id, c)
}
