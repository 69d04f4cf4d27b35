package experiment

import (
	"encoding/xml"
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The colours of the chart.
const (
	colourBare  = "#b3261e" // without idempotency
	colourExact = "#1a6b3c" // idempotent
)

// chartMessages is the number to which a chart scales its duplicates, so that two charts can be compared.
const chartMessages = 20_000

// SVG draws a chart of the duplicates at each rate of lost acknowledgements. The file needs no script, font or other file.
func (e Experiment) SVG() []byte {
	var p plot
	var bare, exact []point
	for i := range e.Curve {
		r := &e.Curve[i]
		at := point{r.AckLoss, float64(r.Duplicated) * chartMessages / float64(e.Messages)}
		p.highest, p.furthest = max(p.highest, at.y), max(p.furthest, at.x)
		if r.EffectMode == plan.AtLeastOnce {
			bare = append(bare, at)
		} else {
			exact = append(exact, at)
		}
	}
	p.furthest = max(p.furthest, rateOfLostAcks)
	p.highest = float64(int(max(p.highest, p.furthest*chartMessages)/1000)+1) * 1000
	p.head(e.Store, e.Messages, e.Seed)
	p.axes()
	p.add(`<g fill="none" stroke="#777" stroke-dasharray="5 4"><path d="%s"/></g>`, p.path([]point{{0, 0}, {p.furthest, p.furthest * chartMessages}}))
	p.add(`<path d="%s" fill="none" stroke="%s" stroke-width="2"/>`, p.path(bare), colourBare)
	p.add(`<path d="%s" fill="none" stroke="%s" stroke-width="2"/>`, p.path(exact), colourExact)
	for _, at := range exact {
		p.square(p.x(at.x), p.y(at.y))
	}
	for _, at := range bare {
		p.disc(p.x(at.x), p.y(at.y))
	}
	p.legend()
	p.b.WriteString("</svg>\n")
	return []byte(p.b.String())
}

type point struct{ x, y float64 }

// plot is the chart while it is drawn. The x axis shows rates, the y axis duplicates.
type plot struct {
	b                 strings.Builder
	furthest, highest float64
}

// The size of the picture, and the place of the plot and its legend in it, in pixels.
const (
	pictureWidth, pictureHeight = 720, 460
	plotLeft, plotRight         = 80, 620
	plotTop, plotBottom         = 70, 390
	legendLeft, legendFirst     = 100, 92
)

func (p *plot) add(format string, a ...any) { fmt.Fprintf(&p.b, format+"\n", a...) }

func (p *plot) x(rate float64) float64 { return plotLeft + rate/p.furthest*(plotRight-plotLeft) }

func (p *plot) y(n float64) float64 { return plotBottom - n/p.highest*(plotBottom-plotTop) }

func (p *plot) head(store string, messages int, seed uint64) {
	title := "Duplicates against lost acknowledgements: " + store
	p.add(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13" role="img">`, pictureWidth, pictureHeight)
	p.add(`<title>%s</title>`, escaped(title))
	p.add(`<rect width="%d" height="%d" fill="#fff"/>`, pictureWidth, pictureHeight)
	p.add(`<text x="%d" y="28" font-size="17">%s</text>`, plotLeft, escaped(title))
	p.add(`<text x="%d" y="48" fill="#555">%s messages for each point, %s of deliveries crash, seed %d</text>`, plotLeft, wording.Grouped(messages), percent(rateOfCrashes), seed)
}

func (p *plot) axes() {
	for n := 0.0; n <= p.highest; n += 1000 {
		y := p.y(n)
		p.add(`<path d="M%d %.1fH%d" stroke="#ddd"/>`, plotLeft, y, plotRight)
		p.text(plotLeft-8, y+4, "end", wording.Grouped(int(n)))
	}
	for i := range 5 {
		rate := p.furthest * float64(i) / 4
		p.add(`<path d="M%.1f %dv6" stroke="#333"/>`, p.x(rate), plotBottom)
		p.text(p.x(rate), plotBottom+22, "middle", percent(rate))
	}
	p.add(`<path d="M%d %dV%dH%d" fill="none" stroke="#333"/>`, plotLeft, plotTop, plotBottom, plotRight)
	p.text((plotLeft+plotRight)/2, plotBottom+46, "middle", "acknowledgements lost")
	p.add(`<text transform="translate(20 %d) rotate(-90)" text-anchor="middle">duplicates for %s messages</text>`, (plotTop+plotBottom)/2, wording.Grouped(chartMessages))
}

func (p *plot) legend() {
	x, y := float64(legendLeft), float64(legendFirst)
	p.disc(x, y)
	p.text(x+14, y+4, "start", "at least once, no idempotency")
	p.square(x, y+20)
	p.text(x+14, y+24, "start", "at least once + idempotent")
	p.add(`<path d="M%.1f %.1fh16" stroke="#777" stroke-dasharray="5 4"/>`, x-8, y+40)
	p.text(x+14, y+44, "start", "rate × messages")
}

func (p *plot) path(all []point) string {
	var words []string
	for _, at := range all {
		words = append(words, fmt.Sprintf("%.1f %.1f", p.x(at.x), p.y(at.y)))
	}
	return "M" + strings.Join(words, "L")
}

func (p *plot) text(x, y float64, anchor, text string) {
	p.add(`<text x="%.1f" y="%.1f" text-anchor="%s">%s</text>`, x, y, anchor, escaped(text))
}

func (p *plot) disc(x, y float64) {
	p.add(`<circle cx="%.1f" cy="%.1f" r="4" fill="%s"/>`, x, y, colourBare)
}

func (p *plot) square(x, y float64) {
	p.add(`<rect x="%.1f" y="%.1f" width="8" height="8" fill="%s"/>`, x-4, y-4, colourExact)
}

// escaped returns a text for XML. Characters that XML does not allow become U+FFFD.
func escaped(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // writing to a strings.Builder cannot fail
	return b.String()
}
