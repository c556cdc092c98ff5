package incident

// Numbering assigns numbers to the elements of a list: 1, 2, 3, … After a reservation, the
// numbers continue at the next full hundred thousand. The zero value is ready to use.
type Numbering struct{ steps []numberingStep }

// numberingStep says which number the element after the first after elements has.
type numberingStep struct{ after, first int }

// reserved is the distance by which numbers continue after a restore from a backup.
const reserved = 100_000

// NextFull returns the next full hundred thousand after n, with a margin for numbers that were
// used after the backup and lost.
func NextFull(n int) int { return ((n+reserved/10)/reserved + 1) * reserved }

// Number returns the number of the element at a position, counted from 1.
func (n *Numbering) Number(place int) int {
	for i := len(n.steps) - 1; i >= 0; i-- {
		if s := n.steps[i]; place > s.after {
			return s.first + place - s.after - 1
		}
	}
	return place
}

// Place returns the position of the element with a number, counted from 1. If no element has
// it, it returns the position of the last one before it.
func (n *Numbering) Place(number int) int {
	most := -1 // largest possible position before the step that was checked last
	for i := len(n.steps) - 1; i >= 0; i-- {
		s := n.steps[i]
		if number >= s.first {
			at := s.after + 1 + number - s.first
			if most >= 0 {
				at = min(at, most)
			}
			return at
		}
		most = s.after
	}
	if most >= 0 {
		return min(number, most)
	}
	return number
}

// Reserve makes the numbers after the first count elements continue at the next full hundred
// thousand.
func (n *Numbering) Reserve(count int) {
	first := NextFull(n.Number(count))
	if last := len(n.steps) - 1; last >= 0 && n.steps[last].after == count { // no element was added since
		n.steps[last].first = first
		return
	}
	n.steps = append(n.steps, numberingStep{count, first})
}
