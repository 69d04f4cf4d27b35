package secrets

import (
	"encoding/base64"
	"strconv"
	"strings"
)

// hideEncoded masks each stretch of base64, hexadecimal or decimal bytes whose content has a secret.
func hideEncoded(text string, hasSecret func(string) bool) string {
	if !mayBeEncoded(text) {
		return text
	}
	maskIfSecret := func(decode func(string) string) func(string) string {
		return func(stretch string) string {
			if hasSecret(decode(stretch)) {
				return mask
			}
			return stretch
		}
	}
	text = patterns.inBase64.ReplaceAllStringFunc(text, maskIfSecret(fromBase64))
	text = patterns.inHex.ReplaceAllStringFunc(text, maskIfSecret(fromHex))
	return patterns.inDecimal.ReplaceAllStringFunc(text, maskIfSecret(fromDecimal))
}

// mayBeEncoded is a cheap test that saves running the patterns on most statements. Bytes that are printed as numbers have many
// digits, and base64 has capitals inside words.
func mayBeEncoded(text string) bool {
	const minDigits = 4
	digits := 0
	for i := range len(text) {
		if isDigit(text[i]) {
			digits++
		}
		if i == 0 || !isUpper(text[i]) {
			continue
		}
		if isLower(text[i-1]) || isDigit(text[i-1]) {
			return true
		}
	}
	return digits >= minDigits
}

// fromBase64 decodes from each of four starts, because other text may stand before the encoded part.
func fromBase64(stretch string) string {
	stretch = strings.TrimRight(stretch, "=")
	stretch = strings.ReplaceAll(stretch, "-", "+")
	stretch = strings.ReplaceAll(stretch, "_", "/")
	var decoded []byte
	for start := range 4 {
		decoded, _ = base64.RawStdEncoding.AppendDecode(decoded, []byte(stretch[start:])) // it keeps what precedes an error
		decoded = append(decoded, '\n')
	}
	return string(decoded)
}

func fromHex(stretch string) string {
	return fromNumbers(patterns.hexByte.FindAllString(stretch, -1), 16)
}

func fromDecimal(stretch string) string {
	return fromNumbers(strings.Fields(strings.ReplaceAll(stretch, ",", " ")), 10)
}

func fromNumbers(numbers []string, base int) string {
	var bytes []byte
	for _, number := range numbers {
		n, _ := strconv.ParseInt(number, base, 16) // the pattern has checked it; Java's bytes have a sign
		bytes = append(bytes, byte(n))
	}
	return string(bytes)
}
