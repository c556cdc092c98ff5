package wire

// BeginNested begins an object inside the body whose members a reader records as if they were in the outermost
// object. Call EndNested after its last member.
func (e *Envelope) BeginNested() int { return e.add(part{up: -1, kind: aHolder}) }

// EndNested moves the removable members that were recorded since BeginNested into that object, so that Rewrite
// removes the right commas with them.
func (e *Envelope) EndNested(object int) {
	for i := object + 1; i < len(e.parts); i++ {
		if p := &e.parts[i]; p.up < 0 && (p.kind == aList || p.kind == aPointer || p.kind == aBudget && p.tags != 0) {
			p.up = int32(object)
		}
	}
}
