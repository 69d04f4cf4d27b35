package checker

import "slices"

// Recipe says what a claim needs. A fix that named only one rule would lead to the failure of the next one. The heading is empty if
// no fix of the report introduces a claim.
func (r *Report) Recipe() (heading string, rules []string) {
	needsRecipe := func(f NumberedFinding) bool { return f.NeedsRecipe || f.reason().NeedsRecipe }
	if !slices.ContainsFunc(r.NumberedFindings(), needsRecipe) {
		return "", nil
	}
	heading = "A safe claim follows all of these rules (scenarios/manual/patterns.md has code to copy):"
	rules = []string{
		"Check the key and write the claim in one atomic step, before the work.",
		"Give the claim a lease in that step. After it, another worker may take the key.",
		"Store a new random token in the claim. Release the key only if it has that token.",
	}
	if !r.OfHandler() {
		return heading, append(rules,
			"Let Complete write DONE only if the key has that token, and else return an error.",
			"Let Begin return ErrBusy while the key is held, and each error of the server.",
			"Test the store as scenarios.ByClaim, whose Begin returns the token.",
		)
	}
	return heading, append(rules,
		"After the work, save DONE if the key has that token or is free.",
		"Skip the work only for DONE. Fail if the key is held, or if the store returns an error.",
		"Save and release with context.WithoutCancel, because the caller may have given up.",
		"If the save fails or is refused, return an error. A middleware responds all the same.",
	)
}
