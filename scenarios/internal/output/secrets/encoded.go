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

// mayBeEncoded spares most statements the patterns. Bytes as numbers have many digits, and base64 has capitals inside words.
func mayBeEncoded(text string) bool {
	const leastDigits = 4
	digits := 0
	for i := range len(text) {
		if '0' <= text[i] && text[i] <= '9' {
			digits++
		}
		isCapital := 'A' <= text[i] && text[i] <= 'Z'
		if isCapital && i > 0 && isAlphanumeric(text[i-1]) && (text[i-1] < 'A' || text[i-1] > 'Z') {
			return true
		}
	}
	return digits >= leastDigits
}

// fromBase64 decodes from each of four starts, because other text may stand before the encoded part.
func fromBase64(stretch string) string {
	stretch = strings.TrimRight(stretch, "=")
	stretch = strings.ReplaceAll(stretch, "-", "+")
	stretch = strings.ReplaceAll(stretch, "_", "/")
	var all []byte
	for start := range 4 {
		all, _ = base64.RawStdEncoding.AppendDecode(all, []byte(stretch[start:])) // it keeps what precedes an error
		all = append(all, '\n')
	}
	return string(all)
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
