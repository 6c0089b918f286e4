use Present::{InUse, Unconfigured, WithoutResources};
use Source::{Founder, Newcomer, Restored};

use super::*;

const SETTLED: Offer = Offer::Settled { used: None };
const ACCEPT: Step = Step::Accept { used: None };

fn file(source: Source, epoch: u64) -> Offer {
    Offer::File(OfferedFile { source, version: CibVersion(0, epoch, 0), refusal: None })
}

fn refused(epoch: u64) -> Offer {
    let refusal = Some("invalid".into());
    Offer::File(OfferedFile { source: Founder, version: CibVersion(0, epoch, 0), refusal })
}

/// The step of each of the nodes n0, n1 and so on.
fn steps(offers: &[Offer], present: Present, is_complete: bool) -> Vec<Step> {
    let step = |own| {
        let named = offers.iter().enumerate().map(|(at, offer)| (format!("n{at}"), offer.clone()));
        let mut offers: Vec<_> = named.collect();
        offers.swap(0, own);
        next_step(&Poll { offers: &offers, is_complete, present })
    };
    (0..offers.len()).map(step).collect()
}

#[test]
fn only_one_founder_with_the_highest_version_proposes_its_file() {
    let offers = [file(Founder, 7), file(Founder, 200), Offer::Nothing, file(Founder, 200)];
    assert_eq!(
        steps(&offers, Unconfigured, true),
        [Step::Wait, Step::Wait, Step::Wait, Step::Propose]
    );
    assert!(steps(&offers, Unconfigured, false).iter().all(|step| *step == Step::Wait));
    assert!(CibVersion(1, 1, 0) > CibVersion(0, 200, 9));
}

#[test]
fn a_cluster_begins_empty_only_if_no_founder_has_a_file() {
    assert_eq!(steps(&[Offer::Nothing, Offer::Nothing], Unconfigured, false)[0], Step::BeginEmpty);
    let blocked = Step::Blocked { node: "n1".into(), refusal: "invalid".into() };
    for other in [Offer::Nothing, file(Founder, 7)] {
        let offers = [other, refused(200)];
        assert_eq!(steps(&offers, Unconfigured, true), [blocked.clone(), blocked.clone()]);
        assert_eq!(
            steps(&offers, InUse, true),
            [ACCEPT, ACCEPT],
            "an operator gave it a configuration"
        );
    }
    assert_eq!(steps(&[file(Founder, 200), refused(7)], Unconfigured, true)[0], Step::Propose);
}

#[test]
fn a_late_founder_replaces_only_an_older_configuration_without_resources() {
    let empty = WithoutResources(CibVersion(0, 3, 0));
    assert_eq!(steps(&[file(Founder, 200), SETTLED], empty, true)[0], Step::Propose);
    assert_eq!(steps(&[file(Founder, 200), SETTLED], InUse, true)[0], ACCEPT);
    assert_eq!(steps(&[file(Newcomer, 200), SETTLED], empty, true)[0], ACCEPT);
    let used = Some(CibVersion(0, 200, 0));
    let after_a_newer_file = [file(Founder, 7), Offer::Settled { used }];
    assert_eq!(steps(&after_a_newer_file, empty, true)[0], Step::Accept { used });
}

#[test]
fn a_restored_file_is_used_unless_another_member_has_its_own_copy() {
    assert_eq!(
        steps(&[file(Restored, 2), file(Restored, 2)], InUse, true),
        [Step::Wait, Step::Propose]
    );
    assert_eq!(
        steps(&[file(Restored, 2), Offer::Nothing], InUse, true),
        [Step::Propose, Step::Wait]
    );
    assert_eq!(steps(&[Offer::Nothing, Offer::Nothing], InUse, false)[0], Step::Wait);
    assert_eq!(steps(&[file(Restored, 999), SETTLED], InUse, false)[0], ACCEPT);
}
