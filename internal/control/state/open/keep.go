package open

import "slices"

// Keep adds x to a sorted list or removes it, in place, so that the list has it exactly if it is open.
func Keep[T any](list []T, x T, open bool, order func(a, b T) int) []T {
	switch i, found := slices.BinarySearchFunc(list, x, order); {
	case open && !found:
		return slices.Insert(list, i, x)
	case !open && found:
		return slices.Delete(list, i, i+1)
	}
	return list
}
