package autonomy

import "testing"

func TestJoinFamilies_FollowsAParentThatIsLearnedLate(t *testing.T) {
	t.Parallel()
	const root, sibling, child, grandchild = 10, 20, 30, 40
	var table Table
	step := func(names ...uint64) {
		var members []Member
		for _, name := range names {
			members = append(members, Member{Name: name})
		}
		families, _ := table.JoinFamilies(members, len(names) > 1, 0)
		for _, f := range families {
			f.Of.Add(Use{Steps: 1})
		}
	}
	step(root)
	if table.Len() != 0 {
		t.Fatal("a session without subagents has a family")
	}
	step(sibling, root)
	step(grandchild, child)
	step(child, root)
	step(grandchild, child)
	step(grandchild)
	if steps := table.Get(root).steps; steps != 4 {
		t.Errorf("the root's family has %d steps, want all but the one before the link was known", steps)
	}
}

func TestJoinFamilies_FitsADeepFamilyIntoAnUpdate(t *testing.T) {
	t.Parallel()
	var from, to Table
	var members []Member
	for i := range uint64(32) {
		members = append(members, Member{Name: 2 * (i + 1), Own: &Session{steps: int64(i)}})
	}
	families, _ := from.JoinFamilies(members, true, 0)
	to.ApplyUpdate(families[0].Of.EncodeUpdate(append(families[0].Names, 1000), 0, Use{}, 0), nil, 0)
	own := to.Get(members[0].Name)
	if own == nil || own != to.Get(members[31].Name) || own.steps != 31 {
		t.Errorf("the other gateway has %+v for the call's own session", own)
	}
}
