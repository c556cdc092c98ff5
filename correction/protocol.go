package correction

// Requirement is an option of corrections that only the gateways of some protocols can enforce.
type Requirement struct {
	Protocol int    // the first protocol that has the option; see order.Protocol
	Option   string // names the option in an error, as in "A filter with built-in rules needs…"

	isUsed func(*Correction) bool
}

// FindRequirement returns the option of the correction that needs the highest protocol. It returns the zero value if
// a gateway of any protocol can enforce the correction.
func (c *Correction) FindRequirement() (highest Requirement) {
	for i := range fields {
		for _, requirement := range fields[i].requires {
			if requirement.Protocol > highest.Protocol && requirement.isUsed(c) {
				highest = requirement
			}
		}
	}
	return highest
}
