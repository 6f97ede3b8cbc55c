//! Two members in one process: one registers a service, the other finds it and watches it change. Then both leave.
//!
//! In a real program each process has one member. At least one of them has a fixed address, which the others join.

use std::error::Error;

use tidings::{Instance, Outcome, Registry};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let shop = Registry::builder("demo", "shop").start().await?;
    let seed = shop.local_addr().to_string();
    let till = Registry::builder("demo", "till").join([seed]).start().await?;

    // A service can be watched before it has any instance.
    let mut payments = shop.watch("payments");
    let guard = till.register(Instance::new("payments", "127.0.0.1:8080")?.with_version("1.2.0")).await?;
    while payments.current().healthy().is_empty() {
        payments.changed().await?;
    }
    let pick = shop.service("payments").pick()?;
    println!("{} is at {}, offered by {}", pick.instance().id, pick.address(), pick.offered().member.name);
    assert_eq!(&*pick.offered().member.name, "till");
    pick.finish(Outcome::Succeeded);

    guard.update(|instance| instance.weight = 10).await?;
    while payments.current().all()[0].instance.weight != 10 {
        for (before, after) in &payments.changed().await?.changed {
            println!("its weight went from {} to {}", before.instance.weight, after.instance.weight);
        }
    }

    // Leaving withdraws every instance of the member. Dropping the guard would withdraw only the guard's own instance.
    till.leave().await?;
    while !payments.current().all().is_empty() {
        payments.changed().await?;
    }
    println!("{}", shop.lookup("payments").expect_err("it has no instance any more"));
    shop.leave().await?;
    Ok(())
}

#[test]
fn the_example_does_what_it_says() {
    main().expect("no step of it fails");
}
