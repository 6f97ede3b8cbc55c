//! Turns a request in Eureka's XML format into its JSON format, so that one parser serves both.

use std::error::Error;

use quick_xml::Reader;
use quick_xml::escape::unescape;
use quick_xml::events::Event;
use serde_json::{Map, Value};

use tidings_agent_runtime::formats::json_body::BodyError;

/// Maximum depth of nested elements. A registration has four.
const DEPTH_MAX: usize = 16;

/// Elements become fields. The attribute `enabled` becomes the field `@enabled`, and the text beside it the field `$`.
pub(super) fn parse(text: &str) -> Result<Value, BodyError> {
    let mut reader = Reader::from_str(text);
    reader.config_mut().expand_empty_elements = true;
    content(&mut reader, Map::new(), 0).map_err(|error| BodyError(format!("the body is not valid XML: {error}")))
}

/// Reads up to the end of the element whose attributes are `fields`.
fn content(reader: &mut Reader<&[u8]>, mut fields: Map<String, Value>, depth: usize) -> Result<Value, Box<dyn Error>> {
    let mut text = String::new();
    loop {
        match reader.read_event()? {
            Event::Start(_) if depth == DEPTH_MAX => {
                return Err(format!("more than {DEPTH_MAX} nested elements").into());
            }
            Event::Start(start) => {
                let enabled = start.try_get_attribute("enabled")?;
                let attributes = enabled.map(|enabled| ("@enabled".to_owned(), enabled.value.into())).into_iter();
                fields.insert(start.name().0.to_owned(), content(reader, attributes.collect(), depth + 1)?);
            }
            Event::Text(part) => text += &part,
            Event::CData(part) => text += &part,
            Event::GeneralRef(name) => text += &unescape(&format!("&{};", &*name))?,
            Event::Eof if depth > 0 => return Err("an element is not closed".into()),
            Event::End(_) | Event::Eof => break,
            _ => {}
        }
    }
    let text = Some(text.trim()).filter(|text| !text.is_empty());
    if fields.is_empty() {
        return Ok(text.into());
    }
    fields.extend(text.map(|text| ("$".to_owned(), text.into())));
    Ok(fields.into())
}
