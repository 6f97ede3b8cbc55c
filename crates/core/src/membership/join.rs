//! Finds members to join: asks addresses which member is there. These addresses are seeds, remembered addresses, and
//! addresses of reported members that have not answered yet. Each is asked a few times and then given up for a while.
//! Seeds and remembered addresses are tried for ever, at a limited rate. The node decides what follows from an answer.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

use super::lost_address::LostAddress;
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;

/// Limit on addresses that are asked at once. Further addresses are asked when other members report them again.
pub const CONTACTS_MAX: usize = 4_096;

/// Limit on remembered addresses of members that are gone. The oldest is dropped first.
pub const REMEMBERED_MAX: usize = 4_096;

/// How often an address is asked before it is given up for a while.
const TRIES: u8 = 4;
/// Time until an address is asked for the second time. It doubles for each further time.
const TRY_AGAIN_AFTER: Duration = Duration::from_millis(150);

/// Reports restart the backoff of one question for this long. The next question has a new cookie, so an answer that an
/// attacker has held back cannot show much later that a member still runs.
const RESTARTS_END_AFTER: Duration = Duration::from_secs(3);

/// If an address did not answer, [`Contacts::ask`] does not ask it again for this long. A late answer still counts
/// meanwhile.
const SILENT_ADDRESS_PAUSE: Duration = Duration::from_secs(3);

/// Time until the seeds are tried again while no other member is reached. It doubles, up to [`SEEDS_AGAIN_AFTER_MAX`].
const SEEDS_AGAIN_AFTER_MIN: Duration = Duration::from_millis(150);
/// Longest time until the seeds are tried again while no other member is reached.
const SEEDS_AGAIN_AFTER_MAX: Duration = Duration::from_secs(2);

/// Minimum time between two tries of seeds and remembered addresses that this member does not reach.
const RETRY_ADDRESS_EVERY: Duration = Duration::from_secs(1);

/// One try in this many goes to an address at which a member is known to have ended. These addresses are not given up,
/// because a firewall that rejects looks like a closed port.
const ENDED_TRY_EVERY: u64 = 10;

#[derive(Debug)]
struct PendingHello {
    cookie: u64,
    /// When the cookie was chosen.
    since: Time,
    tries: u8,
    next: Time,
    /// When the address was asked, if it was asked once only. After several questions it is unknown to which of them an
    /// answer belongs.
    only_asked_at: Option<Time>,
    was_asked: bool,
}

/// A question that was not answered in time.
#[derive(Debug)]
struct UnansweredHello {
    cookie: u64,
    /// The address is not asked again before this time.
    until: Time,
}

/// The answer of an address that this member has asked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct HelloAnswer {
    /// The time from the question to the answer, if it is known.
    pub(crate) rtt: Option<Duration>,
}

/// The addresses that this member asks which member is there, in order to join the cluster.
#[derive(Debug)]
pub(crate) struct Contacts {
    seeds: Vec<SocketAddr>,
    /// Whether a seed is no address of this member. Each input asks for that.
    has_seeds: bool,
    /// Addresses that turned out to be those of this member itself.
    own_addrs: SortedSet<SocketAddr>,
    /// The seeds at which a member has answered that advertises another address.
    aliases: SortedSet<SocketAddr>,
    remembered: VecDeque<LostAddress>,
    /// Like `remembered`, for members that are known to have ended.
    ended: VecDeque<LostAddress>,
    /// The seeds that this member does not reach.
    lost_seeds: SortedMap<SocketAddr, LostAddress>,
    /// The value of [`PresentMembers::revision`] when present members were last removed from `remembered` and `ended`.
    remembered_revision: Option<u64>,
    retries: u64,
    /// The index of the seed that was retried last.
    retried_seed: usize,
    pending: SortedMap<SocketAddr, PendingHello>,
    silent: SortedMap<SocketAddr, UnansweredHello>,
    seeds_at: Time,
    seeds_again_after: Duration,
    /// How often all seeds were tried since another member was last present.
    pub(crate) seed_rounds: u32,
    retry_at: Time,
    /// How many addresses were not asked because too many others were being asked.
    pub(crate) limited: u64,
}

/// What [`Contacts`] must know about the members.
pub(crate) trait PresentMembers {
    /// How many members this one reaches, itself included.
    fn connected_len(&self) -> u32;
    /// Whether this member reaches no other.
    fn is_alone(&self) -> bool {
        self.connected_len() == 1
    }
    /// Whether a present member listens at an address.
    fn is_present_at(&self, addr: SocketAddr) -> bool;
    /// Whether this member reaches one at an address.
    fn is_reached_at(&self, addr: SocketAddr) -> bool;
    /// A number that changes whenever the answer of `is_present_at` may have changed for any address.
    fn revision(&self) -> u64;
}

impl Contacts {
    pub(crate) fn new(own: SocketAddr, now: Time) -> Self {
        Self {
            seeds: Vec::new(),
            has_seeds: false,
            own_addrs: SortedSet::from_iter([own]),
            aliases: SortedSet::new(),
            remembered: VecDeque::new(),
            ended: VecDeque::new(),
            lost_seeds: SortedMap::new(),
            remembered_revision: None,
            retries: 0,
            retried_seed: 0,
            pending: SortedMap::new(),
            silent: SortedMap::new(),
            seeds_at: now,
            seeds_again_after: SEEDS_AGAIN_AFTER_MIN,
            seed_rounds: 0,
            retry_at: now + RETRY_ADDRESS_EVERY,
            limited: 0,
        }
    }

    /// Replaces the seeds. They are tried at once if no other member is present.
    pub(crate) fn set_seeds(&mut self, seeds: Vec<SocketAddr>, now: Time) {
        self.aliases.retain(|alias| seeds.contains(alias));
        self.lost_seeds.retain(|addr, _| seeds.contains(addr));
        self.seeds = seeds;
        self.has_seeds = self.seeds().count() > 0;
        self.seeds_at = now;
        self.seeds_again_after = SEEDS_AGAIN_AFTER_MIN;
    }

    /// The seeds, without addresses of this member itself.
    pub(crate) fn seeds(&self) -> impl Iterator<Item = SocketAddr> {
        self.seeds.iter().copied().filter(|addr| !self.own_addrs.contains(addr))
    }

    /// Notes that the member which has answered at an address advertises another one.
    pub(crate) fn note_alias(&mut self, addr: SocketAddr) {
        if self.seeds.contains(&addr) {
            self.aliases.insert(addr);
        }
    }

    pub(crate) fn aliases(&self) -> impl Iterator<Item = SocketAddr> {
        self.aliases.iter().copied()
    }

    /// Whether members are remembered that this one should look for before it takes itself to be the first of its
    /// cluster.
    pub(crate) fn has_remembered(&self) -> bool {
        self.remembered().next().is_some()
    }

    pub(crate) fn remembered(&self) -> impl Iterator<Item = SocketAddr> {
        self.remembered.iter().chain(&self.ended).map(|lost| lost.addr)
    }

    /// Notes that an address is one of this member itself.
    pub(crate) fn add_own_addr(&mut self, addr: SocketAddr) {
        self.own_addrs.insert(addr);
        self.has_seeds = self.seeds().count() > 0;
        self.pending.remove(&addr);
    }

    pub(crate) fn is_own_addr(&self, addr: SocketAddr) -> bool {
        self.own_addrs.contains(&addr)
    }

    /// Notes that the address of this member has changed. Another member may get the old one.
    pub(crate) fn replace_own_addr(&mut self, before: SocketAddr, after: SocketAddr) {
        self.own_addrs.remove(&before);
        self.add_own_addr(after);
        self.forget(after);
    }

    /// Remembers the address of a member that is gone, and goes on trying it.
    pub(crate) fn remember(&mut self, addr: SocketAddr, now: Time) {
        if self.make_room_for(addr) {
            self.remembered.push_back(LostAddress::new(addr, now));
        }
    }

    /// Remembers the address of a member that is known to have ended, and tries it rarely.
    pub(crate) fn remember_ended(&mut self, addr: SocketAddr, now: Time) {
        if self.make_room_for(addr) {
            self.ended.push_back(LostAddress::new(addr, now));
        }
    }

    /// Returns false if the address is not to be remembered.
    fn make_room_for(&mut self, addr: SocketAddr) -> bool {
        self.forget(addr);
        if self.remembered.len() + self.ended.len() >= REMEMBERED_MAX && self.ended.pop_front().is_none() {
            self.remembered.pop_front();
        }
        self.remembered_revision = None;
        !self.own_addrs.contains(&addr)
    }

    /// Stops trying an address, because the member there has left or another one lives there now.
    pub(crate) fn forget(&mut self, addr: SocketAddr) {
        self.remembered.retain(|lost| lost.addr != addr);
        self.ended.retain(|lost| lost.addr != addr);
    }

    /// Asks an address soon, unless it is being asked already or did not answer a moment ago.
    pub(crate) fn ask(&mut self, addr: SocketAddr, now: Time, rng: &mut Xoshiro256PlusPlus) {
        if self.may_ask(addr, now) {
            self.begin_asking(addr, now, rng);
        }
    }

    /// Like [`ask`](Self::ask), but with a single Hello.
    pub(crate) fn ask_once(&mut self, addr: SocketAddr, now: Time, rng: &mut Xoshiro256PlusPlus) {
        if self.may_ask(addr, now) {
            self.begin_at_try(addr, TRIES - 1, now, rng);
        }
    }

    fn may_ask(&self, addr: SocketAddr, now: Time) -> bool {
        let is_paused = self.silent.get(&addr).is_some_and(|hello| hello.until > now);
        !self.own_addrs.contains(&addr) && !self.is_asking(addr) && !is_paused
    }

    /// Asks a suspected address if it is that of a seed. A seed that has restarted knows no member, and cannot read the
    /// probes for its earlier start. It must not depend on the member that suspects it, which may be cut off.
    pub(crate) fn ask_suspected_seed(&mut self, addr: SocketAddr, now: Time, rng: &mut Xoshiro256PlusPlus) {
        if self.seeds.contains(&addr) {
            self.ask(addr, now, rng);
        }
    }

    /// Asks an address at once, even if it did not answer before, because a member was newly reported there.
    pub(crate) fn ask_now(&mut self, addr: SocketAddr, now: Time, rng: &mut Xoshiro256PlusPlus) {
        if self.own_addrs.contains(&addr) {
            return;
        }
        match self.pending.get_mut(&addr) {
            Some(asked) => (asked.tries, asked.next) = (0, now),
            None => self.begin_asking(addr, now, rng),
        }
    }

    /// Asks an address that has just sent a datagram: a process lives there, even if it did not answer before.
    pub(crate) fn ask_sender(&mut self, addr: SocketAddr, now: Time, rng: &mut Xoshiro256PlusPlus) {
        if !self.own_addrs.contains(&addr) && !self.is_asking(addr) {
            self.begin_asking(addr, now, rng);
        }
    }

    /// Asks an address at which a member is reported to run. Earlier Hellos were probably lost, so the backoff begins
    /// again. Unanswered Hellos stay at least [`TRY_AGAIN_AFTER`] apart, however many reports arrive.
    pub(crate) fn ask_without_backoff(&mut self, addr: SocketAddr, now: Time, rng: &mut Xoshiro256PlusPlus) {
        match self.pending.get_mut(&addr) {
            Some(asked) if now.since(asked.since) >= RESTARTS_END_AFTER => {}
            Some(asked) => {
                asked.tries = 0;
                asked.next = asked.next.min(now + TRY_AGAIN_AFTER);
            }
            None => self.ask_now(addr, now, rng),
        }
    }

    fn begin_asking(&mut self, addr: SocketAddr, now: Time, rng: &mut Xoshiro256PlusPlus) {
        self.begin_at_try(addr, 0, now, rng);
    }

    fn begin_at_try(&mut self, addr: SocketAddr, tries: u8, now: Time, rng: &mut Xoshiro256PlusPlus) {
        if self.pending.len() >= CONTACTS_MAX {
            self.limited += 1;
            return;
        }
        let asked = || PendingHello {
            cookie: rng.random(),
            since: now,
            tries,
            next: now,
            only_asked_at: None,
            was_asked: false,
        };
        self.pending.entry(addr).or_insert_with(asked);
    }

    /// Notes that a member that was gone or unknown has answered. If it is a seed, the other seeds may be back too.
    pub(crate) fn note_found(&mut self, addr: SocketAddr, now: Time) {
        if self.seeds.contains(&addr) {
            self.retry_at = now;
            self.lost_seeds.clear();
        }
    }

    /// Whether an address is being asked.
    pub(crate) fn is_asking(&self, addr: SocketAddr) -> bool {
        self.pending.contains_key(&addr)
    }

    /// Takes the answer of an address. Returns `None` if this member did not ask the question.
    pub(crate) fn take_answer(&mut self, from: SocketAddr, cookie: u64, now: Time) -> Option<HelloAnswer> {
        let asked = self.pending.get(&from).filter(|asked| asked.cookie == cookie);
        let is_late = self.silent.get(&from).is_some_and(|hello| hello.cookie == cookie && now < hello.until);
        if asked.is_none() && !is_late {
            return None;
        }
        let rtt = asked.and_then(|asked| asked.only_asked_at).map(|at| now.since(at));
        self.pending.remove(&from);
        self.silent.remove(&from);
        Some(HelloAnswer { rtt })
    }

    /// When [`due`](Self::due) must be called next.
    pub(crate) fn next_wake(&self, around: &impl PresentMembers) -> Option<Time> {
        let asked = self.pending.values().map(|asked| asked.next).min();
        let join = (around.is_alone() && self.has_seeds).then_some(self.seeds_at);
        let redial = (self.has_seeds || self.has_remembered()).then_some(self.retry_at);
        asked.into_iter().chain(join).chain(redial).min()
    }

    /// Returns the addresses to ask now, each with the cookie that its answer must repeat.
    pub(crate) fn due(
        &mut self,
        now: Time,
        around: &impl PresentMembers,
        rng: &mut Xoshiro256PlusPlus,
    ) -> Vec<(SocketAddr, u64)> {
        if !around.is_alone() {
            self.seed_rounds = 0;
            self.seeds_at = now;
            self.seeds_again_after = SEEDS_AGAIN_AFTER_MIN;
        } else if now >= self.seeds_at {
            self.ask_seeds(now, rng);
        }
        if now >= self.retry_at {
            self.retry_at = now + RETRY_ADDRESS_EVERY;
            self.retry_address(now, around, rng);
        }
        if !self.silent.is_empty() {
            self.silent.retain(|_, hello| hello.until > now);
        }
        let mut due = Vec::new();
        let mut given_up = Vec::new();
        for (&addr, asked) in self.pending.iter_mut().filter(|(_, asked)| asked.next <= now) {
            if asked.tries >= TRIES {
                given_up.push((addr, asked.cookie));
                continue;
            }
            asked.next = now + TRY_AGAIN_AFTER * 2u32.pow(u32::from(asked.tries));
            asked.tries += 1;
            asked.only_asked_at = (!asked.was_asked).then_some(now);
            asked.was_asked = true;
            due.push((addr, asked.cookie));
        }
        for (addr, cookie) in given_up {
            self.pending.remove(&addr);
            self.silent.insert(addr, UnansweredHello { cookie, until: now + SILENT_ADDRESS_PAUSE });
        }
        due
    }

    fn ask_seeds(&mut self, now: Time, rng: &mut Xoshiro256PlusPlus) {
        let seeds: Vec<_> = self.seeds().collect();
        for addr in seeds {
            // While no other member is reached, a new try is urgent. An answer to an earlier question still counts.
            self.ask_now(addr, now, rng);
        }
        self.seed_rounds += 1;
        let jitter = rng.random_range(0.75..1.25);
        self.seeds_at = now + self.seeds_again_after.mul_f64(jitter);
        self.seeds_again_after = (self.seeds_again_after * 2).min(SEEDS_AGAIN_AFTER_MAX);
    }

    /// Tries an address that this member does not reach. Seeds and remembered addresses take turns.
    fn retry_address(&mut self, now: Time, around: &impl PresentMembers, rng: &mut Xoshiro256PlusPlus) {
        // This runs once a second. Mostly no member has come or gone since the last time, so the lists are still right.
        if self.remembered_revision.replace(around.revision()) != Some(around.revision()) {
            self.remembered.retain(|lost| !around.is_present_at(lost.addr));
            self.ended.retain(|lost| !around.is_present_at(lost.addr));
        }
        self.retries += 1;
        let members = around.connected_len();
        let turn = match self.retries {
            turn if turn % ENDED_TRY_EVERY == 0 => rotate(&mut self.ended, now, members, rng),
            turn if turn % 2 == 0 => rotate(&mut self.remembered, now, members, rng),
            _ => None,
        };
        let addr = turn
            .or_else(|| self.next_lost_seed(now, around, rng))
            .or_else(|| rotate(&mut self.remembered, now, members, rng))
            .or_else(|| around.is_alone().then(|| rotate(&mut self.ended, now, members, rng))?);
        let Some(addr) = addr else { return };
        // The address is asked only once, because its turn comes again.
        match self.pending.get_mut(&addr) {
            Some(asked) if asked.tries >= TRIES && !around.is_alone() => (asked.tries, asked.next) = (TRIES - 1, now),
            _ => self.begin_at_try(addr, TRIES - 1, now, rng),
        }
    }

    /// The next seed that this member does not reach. It may have restarted, and then knows no member to ask.
    fn next_lost_seed(
        &mut self,
        now: Time,
        around: &impl PresentMembers,
        rng: &mut Xoshiro256PlusPlus,
    ) -> Option<SocketAddr> {
        let is_lost = |addr: SocketAddr| !self.own_addrs.contains(&addr) && !around.is_reached_at(addr);
        let mut indices = (1..=self.seeds.len()).map(|step| (self.retried_seed + step) % self.seeds.len());
        self.lost_seeds.retain(|addr, _| is_lost(*addr));
        // A newly lost seed counts as lost since the previous turn, so a small cluster tries it at once.
        let since = Time::from(now.since(Time::from(RETRY_ADDRESS_EVERY)));
        let mut is_due = |addr| {
            let lost = self.lost_seeds.entry(addr).or_insert_with(|| LostAddress::new(addr, since));
            lost.take_seed_try(now, around.connected_len(), rng)
        };
        self.retried_seed = indices.find(|index| is_lost(self.seeds[*index]) && is_due(self.seeds[*index]))?;
        Some(self.seeds[self.retried_seed])
    }

    /// Number of addresses that are being asked.
    pub(crate) fn asked_len(&self) -> usize {
        self.pending.len()
    }
}

/// Moves the first address to the end, and returns it if it is to be tried now.
fn rotate(
    addrs: &mut VecDeque<LostAddress>,
    now: Time,
    members: u32,
    rng: &mut Xoshiro256PlusPlus,
) -> Option<SocketAddr> {
    let mut lost = addrs.pop_front()?;
    let due = lost.take_try(now, members, rng).then_some(lost.addr);
    addrs.push_back(lost);
    due
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    struct World {
        is_alone: bool,
        present: Vec<SocketAddr>,
    }

    impl PresentMembers for World {
        fn is_alone(&self) -> bool {
            self.is_alone
        }
        fn connected_len(&self) -> u32 {
            self.present.len() as u32 + 1
        }
        fn is_present_at(&self, addr: SocketAddr) -> bool {
            self.present.contains(&addr)
        }
        fn is_reached_at(&self, addr: SocketAddr) -> bool {
            self.is_present_at(addr)
        }
        fn revision(&self) -> u64 {
            0
        }
    }

    fn addr(port: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], port))
    }

    fn run(contacts: &mut Contacts, world: &World, span: Duration) -> Vec<(Time, SocketAddr)> {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut asked = Vec::new();
        let end = Time::ZERO + span;
        while let Some(now) = contacts.next_wake(world).filter(|now| *now <= end) {
            asked.extend(contacts.due(now, world, &mut rng).into_iter().map(|(addr, _)| (now, addr)));
        }
        asked
    }

    #[test]
    fn seeds_are_tried_for_ever_while_alone_and_not_too_often() {
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        contacts.set_seeds(vec![addr(1), addr(2)], Time::ZERO);
        let alone = World { is_alone: true, present: Vec::new() };
        let asked = run(&mut contacts, &alone, Duration::from_secs(3_600));
        assert!(asked.iter().all(|(_, to)| *to == addr(2)), "never ourselves");
        assert!((1_800..8_000).contains(&asked.len()), "{}", asked.len());
        assert!(asked.last().is_some_and(|(at, _)| *at > Time::ZERO + Duration::from_secs(3_590)));
    }

    #[test]
    fn a_dead_member_is_tried_for_ever_at_a_bounded_rate() {
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        let world = World { is_alone: false, present: vec![addr(2)] };
        contacts.remember(addr(2), Time::ZERO);
        contacts.remember(addr(3), Time::ZERO);
        let asked = run(&mut contacts, &world, Duration::from_secs(3_600));
        assert!(asked.iter().all(|(_, to)| *to == addr(3)), "not those that are present");
        assert!((350..400).contains(&asked.len()), "{}", asked.len());
    }

    #[test]
    fn members_that_have_ended_are_tried_rarely_and_do_not_delay_a_seed() {
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        contacts.set_seeds(vec![addr(2)], Time::ZERO);
        (100..300).for_each(|port| contacts.remember_ended(addr(port), Time::ZERO));
        let asked = run(&mut contacts, &World { is_alone: false, present: vec![addr(2)] }, Duration::from_secs(100));
        assert_eq!(asked.len(), 10);
        let asked = run(&mut contacts, &World { is_alone: false, present: Vec::new() }, Duration::from_secs(200));
        assert!(asked.iter().filter(|(_, to)| *to == addr(2)).count() >= 80, "{asked:?}");
    }

    #[test]
    fn a_member_of_a_large_cluster_tries_a_lost_seed_twice_a_minute() {
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        contacts.set_seeds(vec![addr(2)], Time::ZERO);
        let world = World { is_alone: false, present: (3..1_000).map(addr).collect() };
        assert_eq!(run(&mut contacts, &world, Duration::from_secs(300)).len(), 10);
    }

    #[test]
    fn a_seed_that_answers_for_another_address_is_not_asked_again_at_once() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        contacts.set_seeds(vec![addr(2)], Time::ZERO);
        let (world, now) = (World { is_alone: false, present: vec![addr(3)] }, Time::ZERO + RETRY_ADDRESS_EVERY);
        let asked = contacts.due(now, &world, &mut rng);
        assert!(contacts.take_answer(addr(2), asked[0].1, now).is_some());
        assert_eq!(contacts.next_wake(&world), Some(now + RETRY_ADDRESS_EVERY));
    }

    #[test]
    fn reports_end_the_backoff_but_do_not_cause_a_hello_each() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        let world = World { is_alone: false, present: Vec::new() };
        contacts.ask(addr(2), Time::ZERO, &mut rng);
        assert_eq!(run(&mut contacts, &world, Duration::from_secs(3)).len(), usize::from(TRIES));

        let mut sent_ms = Vec::new();
        for ms in 3_000..4_000 {
            let now = Time::ZERO + Duration::from_millis(ms);
            contacts.ask_without_backoff(addr(2), now, &mut rng);
            sent_ms.extend(contacts.due(now, &world, &mut rng).iter().map(|_| ms));
        }
        assert_eq!(sent_ms, [3_000, 3_150, 3_300, 3_450, 3_600, 3_750, 3_900]);

        let after_the_last_report = run(&mut contacts, &world, Duration::from_secs(60));
        assert_eq!(after_the_last_report.len(), usize::from(TRIES));
    }

    #[test]
    fn reports_do_not_keep_a_cookie_valid() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        let world = World { is_alone: false, present: Vec::new() };
        let mut cookies = Vec::new();
        let mut now = Time::ZERO;
        for ms in 0..9_000 {
            now = Time::ZERO + Duration::from_millis(ms);
            contacts.ask_without_backoff(addr(2), now, &mut rng);
            cookies.extend(contacts.due(now, &world, &mut rng).iter().map(|(_, cookie)| *cookie));
        }
        assert_eq!(contacts.take_answer(addr(2), cookies[0], now), None);
        assert!(contacts.take_answer(addr(2), cookies.pop().unwrap(), now).is_some());
    }

    #[test]
    fn only_an_answer_with_the_right_cookie_counts() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        let world = World { is_alone: false, present: Vec::new() };
        contacts.ask(addr(2), Time::ZERO, &mut rng);
        let asked = contacts.due(Time::ZERO, &world, &mut rng);
        let now = Time::ZERO + Duration::from_millis(7);
        assert_eq!(contacts.take_answer(addr(2), asked[0].1.wrapping_add(1), now), None);
        assert_eq!(contacts.take_answer(addr(3), asked[0].1, now), None);
        let rtt = Some(Duration::from_millis(7));
        assert_eq!(contacts.take_answer(addr(2), asked[0].1, now), Some(HelloAnswer { rtt }));
        assert_eq!(contacts.take_answer(addr(2), asked[0].1, now), None, "once");
    }

    #[test]
    fn after_two_questions_the_round_trip_time_is_unknown() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        let world = World { is_alone: false, present: Vec::new() };
        contacts.ask(addr(2), Time::ZERO, &mut rng);
        let cookie = contacts.due(Time::ZERO, &world, &mut rng)[0].1;
        let later = Time::ZERO + TRY_AGAIN_AFTER;
        assert_eq!(contacts.due(later, &world, &mut rng), [(addr(2), cookie)]);
        assert_eq!(contacts.take_answer(addr(2), cookie, later), Some(HelloAnswer { rtt: None }));
    }

    #[test]
    fn a_reported_address_that_was_silent_is_left_alone_for_a_while() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        let world = World { is_alone: false, present: Vec::new() };
        contacts.ask(addr(2), Time::ZERO, &mut rng);
        let tries = run(&mut contacts, &world, Duration::from_secs(60));
        assert_eq!(tries.len(), usize::from(TRIES));
        let end = tries.last().map(|(at, _)| *at + TRY_AGAIN_AFTER * 8).expect("tries");
        contacts.ask(addr(2), end, &mut rng);
        assert_eq!(contacts.asked_len(), 0);
        contacts.ask_sender(addr(2), end, &mut rng);
        assert_eq!(contacts.asked_len(), 1, "it lives");
        run(&mut contacts, &world, Duration::from_secs(60));
        contacts.ask(addr(2), end + Duration::from_secs(60) + SILENT_ADDRESS_PAUSE, &mut rng);
        assert_eq!(contacts.asked_len(), 1);
    }

    #[test]
    fn the_number_of_addresses_asked_at_once_is_limited() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut contacts = Contacts::new(addr(1), Time::ZERO);
        for n in 0..CONTACTS_MAX as u32 + 10 {
            let addr = SocketAddr::from((n.to_be_bytes(), 1));
            contacts.ask(addr, Time::ZERO, &mut rng);
        }
        assert_eq!((contacts.asked_len(), contacts.limited), (CONTACTS_MAX, 10));
    }
}
