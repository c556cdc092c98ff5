package paged

import (
	"encoding/binary"
	"reflect"
	"sync/atomic"
)

// Unsaved marks the struct that embeds it: a pointer to that struct is saved as nil.
type Unsaved struct{}

func (Unsaved) unsaved() {}

var unsavedType = reflect.TypeFor[interface{ unsaved() }]()

// Pager moves the contents of a root's Maps and Lists between memory and rows.
type Pager struct {
	Unsaved
	// Read returns a row, or nil if it is certain that there is none.
	Read func(key string) ([]byte, error)
	// RecentBytes is about how much memory the values that were last read from rows may keep. It also limits how
	// many keys are remembered to have no row.
	RecentBytes int

	recent recentValues
	root   any
	tables []*table
	step   atomic.Uint64          // the running one; 0 between steps
	uses   atomic.Pointer[useLog] // nil until the first Watch
}

// Image is what has to be stored, in one transaction, to restore a root.
type Image struct {
	Snapshot []byte
	Rows     map[string][]byte // new and changed ones

	step   uint64
	pinned map[string]bool // row keys of the values that the snapshot holds
}

// Attach returns the Pager of a root, which is a pointer to a struct. It takes over the Maps and Lists
// in that struct and in the structs nested in it. Those behind a pointer stay in memory.
func Attach(root any) *Pager {
	p := &Pager{root: root}
	p.attachFields(reflect.ValueOf(root).Elem())
	return p
}

func (p *Pager) attachFields(v reflect.Value) {
	if IsMap(v.Type()) {
		p.attachMap(v)
		return
	}
	for i := range v.NumField() {
		if f := openField(v, i); f.Kind() == reflect.Struct {
			p.attachFields(f)
		}
	}
}

// attachMap moves the contents of a Map into a new table.
func (p *Pager) attachMap(m reflect.Value) {
	prefix := binary.AppendUvarint(nil, uint64(len(p.tables)))
	plain := openField(m, plainField)
	t := newTable(p, string(prefix), plain)
	plain.SetZero()
	openField(m, tableField).Set(reflect.ValueOf(t))
	p.tables = append(p.tables, t)
}

// Restore is Attach for a zero root, which it fills from a snapshot that the same build has saved.
func Restore(root any, snapshot []byte) (p *Pager, err error) {
	defer catch(&err)
	d := &decoder{data: snapshot}
	d.read(root)
	p = Attach(root)
	for _, t := range p.tables {
		t.restore(d)
	}
	return p, nil
}

// BeginStep announces changes to the root. Steps are numbered from 1.
func (p *Pager) BeginStep(step uint64) { p.step.Store(step) }

// EndStep ends what BeginStep began.
func (p *Pager) EndStep() { p.step.Store(0) }

// Save encodes the root, whose last step was the given one. Nothing else may use the root meanwhile.
func (p *Pager) Save(step uint64) (image *Image, err error) {
	defer catch(&err)
	image = &Image{Rows: map[string][]byte{}, step: step, pinned: map[string]bool{}}
	e := newEncoder()
	e.write(p.root)
	for _, t := range p.tables {
		t.save(e, image)
	}
	image.Snapshot = e.data
	return image, nil
}

// Evict frees the values that Read can return now that an image is stored. The image may be that of
// another root which took the same steps. This root may have taken further steps, and may be in use.
func (p *Pager) Evict(stored *Image) {
	for _, t := range p.tables {
		t.evict(stored, true)
	}
}

// Discard is a faster Evict for a root that is not in use: nobody else may hold a pointer to a value of its Maps.
func (p *Pager) Discard(stored *Image) {
	for _, t := range p.tables {
		t.evict(stored, false)
	}
}
