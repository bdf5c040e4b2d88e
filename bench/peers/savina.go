// The programs of bench/workloads/savina with a goroutine and a channel for each actor. A channel has the room that its
// program needs. savina-native.ts builds and starts it: savina NAME
// For each line of input, BUDGET_MS LONG_RUN_MS, it repeats the program as savina-runs.ts says.
// It then prints the times of the runs and its peak memory as JSON.
package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"syscall"
	"time"
)

var startedAt time.Time

func restartClock() { startedAt = time.Now() }
func check(got, expected int) {
	if got != expected {
		panic(fmt.Sprint(got, ", not ", expected))
	}
}
func next(seed int) int     { return (seed*1664525 + 12345) & 0x3fffffff }
func below(seed, n int) int { return (seed >> 8) % n }
func sum(parts chan int, n int) (all int) {
	for ; n > 0; n-- {
		all += <-parts
	}
	return
}

func main() {
	for {
		var budget int64
		var longRun float64
		if _, err := fmt.Scanln(&budget, &longRun); err != nil {
			return
		}
		repeat(budget, longRun)
	}
}

func repeat(budget int64, longRun float64) {
	var times []float64
	for start := time.Now(); ; {
		restartClock()
		programs[os.Args[1]]()
		ms := time.Since(startedAt).Seconds() * 1000
		times = append(times, ms)
		if ms >= longRun || (len(times) > 1 && time.Since(start).Milliseconds() >= budget) {
			break
		}
	}
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	json.NewEncoder(os.Stdout).Encode(map[string]any{"times": times, "megabytes": usage.Maxrss / 1024})
}

var programs = map[string]func(){
	"ping-pong": pingPong, "thread-ring": threadRing, "counting": counting, "fork-join": forkJoin, "fib": fibonacci,
	"skynet": skynet, "big": big, "chameneos": chameneos, "bank": bank, "dictionary": dictionary, "n-queens": nQueens,
}

func pingPong() {
	balls, done := make(chan chan bool, 1), make(chan int)
	go func() {
		seen := 0
		for from := range balls {
			seen++
			from <- true
		}
		done <- seen
	}()
	go func() {
		me := make(chan bool, 1)
		for i := 0; i < 40_000; i++ {
			balls <- me
			<-me
		}
		close(balls)
	}()
	check(<-done, 40_000)
}

func threadRing() {
	ring, done := make([]chan int, 100), make(chan int)
	for i := range ring {
		ring[i] = make(chan int, 1)
	}
	for i := range ring {
		go func(me, after chan int) {
			passed := 0
			for left := range me {
				if left == 0 {
					done <- 0
					continue
				}
				passed++
				after <- left - 1
			}
			done <- passed
		}(ring[i], ring[(i+1)%100])
	}
	ring[0] <- 100_000
	<-done
	for _, one := range ring {
		close(one)
	}
	check(sum(done, 100), 100_000)
}

func counting() {
	ups, done := make(chan bool, 1024), make(chan int)
	go func() {
		count := 0
		for range ups {
			count++
		}
		done <- count
	}()
	go func() {
		for i := 0; i < 1_000_000; i++ {
			ups <- true
		}
		close(ups)
	}()
	check(<-done, 1_000_000)
}

func forkJoin() {
	reports, done := make(chan int, 1024), make(chan int)
	go func() { done <- sum(reports, 40_000) }()
	for i := 0; i < 40_000; i++ {
		box := make(chan float64, 1)
		go func() {
			s := math.Sin(<-box)
			reports <- int(math.Ceil(s * s))
		}()
		box <- 37.2
	}
	check(<-done, 40_000)
}

func fib(parent, me chan int) {
	n := <-me
	if n <= 2 {
		parent <- 1
		return
	}
	for less := 1; less <= 2; less++ {
		child := make(chan int, 2)
		go fib(me, child)
		child <- n - less
	}
	parent <- sum(me, 2)
}
func fibonacci() {
	top, root := make(chan int, 1), make(chan int, 2)
	go fib(top, root)
	root <- 25
	check(<-top, 75_025)
}

func branch(parent chan int, first, size int) {
	if size == 1 {
		parent <- first
		return
	}
	me := make(chan int, 10)
	for i := 0; i < 10; i++ {
		go branch(me, first+i*size/10, size/10)
	}
	parent <- sum(me, 10)
}
func skynet() {
	top := make(chan int, 1)
	go branch(top, 0, 1_000_000)
	check(<-top, 499_999_500_000)
}

func big() {
	type message struct {
		isPing bool
		from   int
	}
	peers, done := make([]chan message, 120), make(chan int, 120)
	for i := range peers {
		peers[i] = make(chan message, 128)
	}
	for i := range peers {
		go func(id int) {
			seed, awaited, received, right := id, 0, 0, 0
			pingOne := func() {
				seed = next(seed)
				awaited = below(seed, 120)
				peers[awaited] <- message{true, id}
			}
			pingOne()
			for m := range peers[id] {
				if m.isPing {
					peers[m.from] <- message{false, id}
					continue
				}
				if m.from == awaited {
					right++
				}
				if received++; received < 20_000 {
					pingOne()
				} else {
					done <- right
				}
			}
		}(i)
	}
	check(sum(done, 120), 2_400_000)
	for _, one := range peers {
		close(one)
	}
}

func chameneos() {
	type message struct {
		who   chan message
		color int // -1: fade
	}
	mall, faded := make(chan message, 128), make(chan int, 100)
	for i := 0; i < 100; i++ {
		go func(color int) {
			me := make(chan message, 1)
			for meetings := 0; ; meetings++ {
				mall <- message{me, color}
				m := <-me
				if m.color < 0 {
					faded <- meetings
					return
				}
				if m.who == nil {
					color = m.color
					continue
				}
				if color != m.color {
					color = 3 - color - m.color
				}
				m.who <- message{nil, color}
			}
		}(i % 3)
	}
	for i := 0; i < 200_000; i++ {
		waiting := <-mall
		waiting.who <- <-mall
	}
	for i := 0; i < 100; i++ {
		(<-mall).who <- message{nil, -1}
	}
	check(sum(faded, 100), 400_000)
}

func bank() {
	type message struct {
		to     chan message
		reply  chan int
		amount int
	}
	accounts, expected, booked := make([]chan message, 1000), make([]int, 1000), make(chan int, 50_000)
	for i := range accounts {
		accounts[i] = make(chan message, 128)
		go func(me chan message) {
			balance, confirmed := 0, make(chan int, 1)
			for m := range me {
				if m.to == nil {
					balance += m.amount
					m.reply <- balance
					continue
				}
				balance -= m.amount
				m.to <- message{nil, confirmed, m.amount}
				<-confirmed
				booked <- 1
			}
		}(accounts[i])
	}
	for i, seed := 0, 1; i < 50_000; i++ {
		seed = next(seed)
		from := below(seed, 800)
		seed = next(seed)
		to := from + int(math.Max(1, float64(below(seed, 1000-from))))
		seed = next(seed)
		amount := below(seed, 1000)
		expected[from] -= amount
		expected[to] += amount
		accounts[from] <- message{accounts[to], nil, amount}
	}
	check(sum(booked, 50_000), 50_000)
	for i, one := range accounts {
		one <- message{nil, booked, 0}
		check(<-booked, expected[i])
		close(one)
	}
}

func dictionary() {
	const keys = 524_287
	type call struct {
		reply      chan int
		writes     bool
		key, value int
	}
	all := make(map[int]int)
	for key := 0; key < keys; key++ {
		all[key] = key
	}
	restartClock()
	calls, done := make(chan call, 32), make(chan int)
	go func() {
		for c := range calls {
			if c.writes {
				all[c.key] = c.value
			}
			c.reply <- all[c.key]
		}
	}()
	for id := 0; id < 20; id++ {
		go func(seed int) {
			me, right := make(chan int, 1), 0
			for i := 0; i < 10_000; i++ {
				seed = next(seed)
				writes := below(seed, 100) < 10
				seed = next(seed)
				key := below(seed, keys)
				calls <- call{me, writes, key, key + keys}
				if <-me%keys == key {
					right++
				}
			}
			done <- right
		}(id)
	}
	check(sum(done, 20), 200_000)
	close(calls)
}

type report struct {
	board []int
	found bool
}

func isFree(board []int, row, column int) bool {
	for above := 0; above < row; above++ {
		if apart := board[above] - column; apart == 0 || apart == row-above || apart == above-row {
			return false
		}
	}
	return true
}
func search(board []int, row int, master chan report) {
	if row == 12 {
		master <- report{nil, true}
		return
	}
	for column := 0; column < 12; column++ {
		if isFree(board, row, column) {
			board[row] = column
			search(board, row+1, master)
		}
	}
}
func nQueens() {
	master, workers := make(chan report, 8192), make([]chan []int, 20)
	for i := range workers {
		workers[i] = make(chan []int, 512)
		go func(me chan []int) {
			for board := range me {
				row := len(board)
				if row >= 4 {
					search(append(board, make([]int, 12-row)...), row, master)
				}
				for at := 0; at < 12 && row < 4; at++ {
					if isFree(board, row, at) {
						master <- report{append(board[:row:row], at), false}
					}
				}
				master <- report{}
			}
		}(workers[i])
	}
	workers[0] <- []int{}
	found := 0
	for given, finished := 1, 0; finished < given; {
		if m := <-master; m.found {
			found++
		} else if m.board == nil {
			finished++
		} else {
			workers[given%20] <- m.board
			given++
		}
	}
	check(found, 14_200)
	for _, one := range workers {
		close(one)
	}
}
