package literal

// maxWord bounds the words that Closest compares, in bytes.
const maxWord = 64

// Closest returns the known word that a misspelt one most likely means, or "" if each is more than two edits away.
// The first of equally close words wins.
func Closest(word string, known []string) string {
	if len(word) > maxWord {
		return ""
	}
	best, least := "", 3
	for _, k := range known {
		if d := editDistance(word, k); d < least {
			best, least = k, d
		}
	}
	return best
}

// editDistance is the number of single-byte edits from a to b (Levenshtein).
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
